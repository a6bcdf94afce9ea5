apiVersion: v2
name: streambus
description: A message broker that speaks the Apache Kafka wire protocol
type: application
version: 0.4.0
appVersion: 0.4.0
kubeVersion: '>=1.29.0-0'
keywords: [kafka, broker, streaming]
