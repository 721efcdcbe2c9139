apiVersion: v2
name: minimilvus
description: A MiniMilvus cluster with each role in its own pods
type: application
version: 0.9.0
appVersion: 0.9.0
kubeVersion: ">=1.27.0-0"
