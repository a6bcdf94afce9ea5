// Starts the two systems that copy topics from Apache Kafka to a StreamBus broker.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import fs from 'node:fs'
import { check } from '@streambus/client'
import { alterMirrorApi } from '@streambus/protocol'
import { formatAddress } from '@streambus/wire-client'
import type { BrokerProcess } from '../broker-process.ts'
import { temporaryDirectory } from '../temporary-directory.ts'
import { requestOnce } from '../topics.ts'

export const MIRROR_NAME = 'bench'
/** The options of Kafka's connect-mirror-maker.sh that affect speed and memory. */
const JVM_OPTIONS = [
  '-Xms256M',
  '-Xmx2G',
  '-XX:+UseG1GC',
  '-XX:MaxGCPauseMillis=20',
  '-XX:InitiatingHeapOccupancyPercent=35'
]
const INTERNAL_TOPICS = [
  'checkpoints.topic',
  'heartbeats.topic',
  'offset-syncs.topic',
  'config.storage',
  'offset.storage',
  'status.storage'
]

export interface CopyJob {
  readonly source: string
  readonly target: BrokerProcess
  /** A regular expression. */
  readonly topics: string
}

export interface Copier {
  /** The process that copies. */
  readonly pid: number
  readonly stop?: () => Promise<void>
}

export async function startMirror({ source, target, topics }: CopyJob): Promise<Copier> {
  const request = { name: MIRROR_NAME, bootstrap: source.split(','), topics }
  check('the mirror', await requestOnce(target.address, alterMirrorApi, 0, request))
  return { pid: target.pid }
}

/** `overrides` are lines of mm2.properties. */
export function startMirrorMaker(job: CopyJob, classpath: string, overrides: readonly string[]): Copier {
  const directory = temporaryDirectory('mirror-maker')
  const properties = [
    'clusters=source,target',
    `source.bootstrap.servers=${job.source}`,
    `target.bootstrap.servers=${formatAddress(job.target.address)}`,
    'source->target.enabled=true',
    `topics=${job.topics}`,
    'tasks.max=4',
    'replication.policy.class=org.apache.kafka.connect.mirror.IdentityReplicationPolicy',
    'target.producer.enable.idempotence=true',
    'sync.topic.acls.enabled=false',
    'emit.heartbeats.enabled=false',
    'offset-syncs.topic.location=target',
    'replication.factor=1',
    ...INTERNAL_TOPICS.map(topic => `${topic}.replication.factor=1`),
    ...overrides
  ]
  const file = `${directory}/mm2.properties`
  fs.writeFileSync(file, properties.join('\n'))
  const options = [...JVM_OPTIONS, '-Dorg.slf4j.simpleLogger.defaultLogLevel=error', '-cp', classpath]
  const child = spawn('java', [...options, 'org.apache.kafka.connect.mirror.MirrorMaker', file], {
    stdio: ['ignore', 'ignore', 'inherit']
  })
  const stop = async (): Promise<void> => {
    if (child.kill('SIGKILL')) await once(child, 'exit')
    fs.rmSync(directory, { recursive: true })
  }
  return { pid: child.pid ?? 0, stop }
}
