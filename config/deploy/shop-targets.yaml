# The shop instances that Prometheus scrapes with compose-shop.yaml.
- targets: ["shop:7690"]
