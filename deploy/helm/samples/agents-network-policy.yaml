# Leaves agents no other way to their tools than the gateway. See docs/operating/kubernetes-gateway.md.
#
# The sample assumes the release `fleet` in the namespace `assent`, agents in the namespace `agents`, and in-cluster tools in `tools`.
# Policies add up: any other policy that selects these pods opens more.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: only-the-gateway
  namespace: agents
spec:
  # Every pod of the namespace, so that an agent cannot leave the policy by dropping a label.
  podSelector: {}
  policyTypes: [Egress]
  egress:
    - to:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: assent
          podSelector:
            matchLabels:
              app.kubernetes.io/instance: fleet
              app.kubernetes.io/component: gateway
      ports:
        - port: 8787
    - to:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: kube-system
          podSelector:
            matchLabels:
              k8s-app: kube-dns
      ports:
        - port: 53
          protocol: UDP
        - port: 53
          protocol: TCP
    # Add the model's API here, by address or through an egress proxy. A rule for port 443 without `to` would open every tool on the internet.
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: only-from-the-gateway
  namespace: tools
spec:
  podSelector: {}
  policyTypes: [Ingress]
  ingress:
    - from:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: assent
          podSelector:
            matchLabels:
              app.kubernetes.io/instance: fleet
              app.kubernetes.io/component: gateway
