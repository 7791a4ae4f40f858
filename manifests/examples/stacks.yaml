# yaml-language-server: $schema=../schema/clusterspec.v1alpha1.json
# A cluster with two stacks: a reverse proxy, and an application with its database. See docs/guides/stacks.md.
apiVersion: skep/v1alpha1
kind: ClusterSpec
metadata:
  name: market
spec:
  provider: local
  managers: {count: 1}
  workers:
    - {name: web, count: 2}
  stacks:
    - name: proxy
      compose: [stacks/proxy/compose.yaml]
    - name: shop
      compose: [stacks/shop/compose.yaml]
      env: stacks/shop/shop.env
      after: [proxy] # proxy creates the shared network
