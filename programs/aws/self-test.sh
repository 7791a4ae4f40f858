#!/bin/sh
# Runs an instance's share of the self-test of skep doctor, as root. The first argument is "node" or "controller", and the others go to
# skep agent. The last line of the output is the result, or the reason why there is none.
role=$1
shift
case $role in
controller) unit=skep-controller program=/opt/skep-controller/skep/skep ;;
*) unit=skep-agent program=/opt/skep-agent/skep ;;
esac
pid=$(systemctl show --property MainPID --value "$unit")
if [ "${pid:-0}" = 0 ]; then
  echo "$unit is not running"
  exit 0
fi
# The checks must reach the same endpoints as the service.
for variable in $(tr '\0' '\n' <"/proc/$pid/environ" | grep -iE '^(AWS_ENDPOINT_URL|AWS_EC2_METADATA|SKEP_REGISTRY|(https?|no)_proxy)[A-Z_]*=[^ ]*$'); do
  export "${variable?}"
done
"$program" agent --self-test "$role" "$@" 2>&1 || true
