# The chart's settings, with their defaults. See docs/operator/kubernetes.md. A namespace holds one cluster.

image: onsale:0.5.0
imagePullSecrets: []

# The number of nodes. Pod onsale-N needs the Secret node-N and a worker of its own.
nodes: 3
# Lets a single node create its cluster. Turn it off after the first start, or a lost volume becomes an empty cluster.
newCluster: false
# Stops every node, and keeps the volumes.
stopped: false

# These four apply to the nodes and to the restore job. Set no CPU limit: a throttled node mistakes the delay for a hung
# disk and exits.
resources:
  requests: {cpu: "2", memory: 2Gi}
  limits: {memory: 2Gi}
# Further environment variables, such as the credentials of the backup store, in the format of a container's `env`.
env: []
nodeSelector: {}
tolerations: []

storage:
  # The size of each node's volume. The guide says how to enlarge existing ones.
  size: 20Gi
  # Empty selects the default storage class.
  className: ""

# Who may connect, in the format of a NetworkPolicy's `from`. An empty list admits nobody. The partners' port is open.
access:
  # To the console and the HTTP API, and to the shop's pages.
  ingress:
    - namespaceSelector:
        matchLabels: {onsale-ingress: "true"}
  # To the metrics of the nodes and the shop. The nodes serve them on the console's port.
  monitoring:
    - namespaceSelector:
        matchLabels: {onsale-monitoring: "true"}

# Shop instances beside the nodes. They need the Secret `shop`.
shop:
  enabled: false
  replicas: 2
  publicUrl: https://tickets.example
  # The addresses of your ingress.
  trustedProxies: [10.0.0.0/8]
  resources:
    requests: {cpu: "1", memory: 512Mi}
    limits: {memory: 512Mi}

# PodMonitors and alert rules, which are installed if the cluster has the Prometheus Operator.
monitoring:
  # The labels by which your Prometheus selects them.
  labels: {}
  # Where you serve the files of grafana/runbooks. Empty links to /user on Prometheus.
  runbooksUrl: ""

restore:
  # The location of a backup. If set, a job restores it to node 1's volume. See docs/reference/restores.md.
  from: ""
