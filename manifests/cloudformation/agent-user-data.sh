# Adds skep's agent to a machine of your own template: docs/guides/aws-own-template.md. Fill in the archive's address, SHA256 and NAME.
set -eu
metadata=http://169.254.169.254/latest
token=$(curl -fsS -X PUT -H 'X-aws-ec2-metadata-token-ttl-seconds: 300' "$metadata/api/token")
name=$(curl -fsS -H "X-aws-ec2-metadata-token: $token" "$metadata/meta-data/instance-id")
hostname "$name"
echo "$name" >/etc/hostname
grep -q " $name\$" /etc/hosts || echo "127.0.1.1 $name" >>/etc/hosts
mkdir -p /etc/systemd/system/docker.service.d
printf '[Service]\nEnvironment=GRPC_ENFORCE_ALPN_ENABLED=false\n' >/etc/systemd/system/docker.service.d/skep.conf
systemctl daemon-reload
systemctl enable docker
systemctl restart docker
archive=/opt/skep-agent.tgz
curl -fsSL --retry 10 --retry-delay 3 -o "$archive" 'https://example.com/skep-agent-0.13.0-linux-x64.tgz'
echo "SHA256  $archive" | sha256sum -c -
tar -xzf "$archive" -C /opt
rm "$archive"
cat >/etc/systemd/system/skep-agent.service <<'UNIT'
[Unit]
Description=skep agent
After=docker.service network-online.target
Wants=network-online.target
[Service]
ExecStart=/opt/skep-agent/skep agent --cluster NAME --table skep
Restart=always
RestartSec=2
[Install]
WantedBy=multi-user.target
UNIT
systemctl daemon-reload
systemctl enable --now skep-agent
