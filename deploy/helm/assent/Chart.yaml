apiVersion: v2
name: assent
description: A replicated, tamper-evident decision ledger for fleets of AI agents
type: application
version: 0.2.0
appVersion: 0.2.0
# Required for evicting unhealthy pods under a PodDisruptionBudget, and for the preStop sleep action.
kubeVersion: ">=1.30.0-0"
keywords: [ledger, agents, policy, audit]
