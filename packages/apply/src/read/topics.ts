// Reads a cluster's topics.
import { check } from '@streambus/client'
import { metadataApi } from '@streambus/protocol'
import type { Target } from '../target.ts'

export interface Topic {
  readonly name: string
  readonly partitions: number
  readonly replicationFactor: number
  /** Kafka's bit field of the caller's permitted operations. */
  readonly authorizedOperations: number
}

const INTERNAL =
  /^(__(consumer_offsets|transaction_state|share_group_state|cluster_metadata|remote_log_metadata)|_schemas)$/

/** Includes the schema registry's topic, whose content the section `schemas` covers. */
export function isInternalTopic(name: string): boolean {
  return INTERNAL.test(name)
}

/** The topics that the caller may describe, without internal ones. */
export async function readTopics(target: Target): Promise<Map<string, Topic>> {
  const request = { topics: null, allowAutoTopicCreation: false, includeTopicAuthorizedOperations: true }
  const topics = new Map<string, Topic>()
  for (const topic of (await target.send(metadataApi, request)).topics) {
    const { name, partitions, topicAuthorizedOperations: authorizedOperations } = topic
    if (name === null || topic.isInternal || isInternalTopic(name)) continue
    if (partitions.length === 0) check(`topic ${name}`, topic)
    // A partition has extra replicas during a reassignment.
    const replicationFactor = partitions.reduce((min, each) => Math.min(min, each.replicaNodes.length), Infinity)
    topics.set(name, { name, partitions: partitions.length, replicationFactor, authorizedOperations })
  }
  return topics
}

export async function liveBrokerCount(target: Target): Promise<number> {
  return (await target.send(metadataApi, { topics: [], allowAutoTopicCreation: false })).brokers.length
}
