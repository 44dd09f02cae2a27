# Adds the shop to compose.yaml. See docs/operator/deploy.md.
services:
  shop:
    image: onsale:0.5.0
    pull_policy: never
    restart: unless-stopped
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    ulimits:
      nofile: 65536
      core: 0
    command:
      - shop
      - --nodes=onsale-1:7100,onsale-2:7100,onsale-3:7100
      - --ca-cert=/etc/onsale/nodes.pem
      - --listen=0.0.0.0:7600
      - --metrics-listen=0.0.0.0:7690
      # Browsers would send the console's cookie to a shop on localhost.
      - --public-url=http://127.0.0.1:7600
    env_file: ${ONSALE_CLUSTER}/shop.env
    ports: ["127.0.0.1:7600:7600"]
    volumes:
      - ${ONSALE_CLUSTER}/node-1/nodes.pem:/etc/onsale/nodes.pem:ro

  prometheus:
    volumes:
      - ./shop-targets.yaml:/etc/prometheus/shop-targets.yaml:ro
