// Starts the broker for the dashboard test, with a small extra disk and a trace collector.
import fs from 'node:fs'
import path from 'node:path'
import { freePort, type SpawnedBroker, type SpawnOptions } from '@streambus/testkit'
import { Kafka, logLevel } from 'kafkajs'
import { startBroker } from '../../../faults/durability/broker.ts'
import type { Cleanup } from '../../../faults/durability/cleanup.ts'
import { mountTmpfs, reasonToSkip } from '../../../faults/durability/mounts.ts'
import { Targets } from '../alerts/targets.ts'
import { Collector } from './collector.ts'

export const TOKEN = 'a-token-of-the-panels-rig'
const SMALL_DISK_BYTES = 48 << 20
/** Above what the background traffic uses, but low enough for a scene to exceed. */
export const CONNECTIONS_PER_IP_MAX = 60
export const FETCH_SESSIONS_MAX = 16
export const OUTPUT_BYTES_MAX = 32 << 20
const ATTEMPTS_MAX = 5

/** The environment of the scenes: a dedicated broker, and the services around it. */
export interface Stage {
  readonly broker: SpawnedBroker
  readonly kafka: Kafka
  readonly collector: Collector
  /** The main log directory. */
  readonly mainDir: string
  /** A log directory on its own small filesystem. Null if mounting is not permitted. */
  readonly smallDir: string | null
  /** What Prometheus scrapes. */
  readonly targets: Targets
  /** The broker's inter-broker address. */
  readonly clusterPlace: string
  readonly folder: string
  readonly cleanup: Cleanup
  readonly say: (line: string) => void
}

/** Shortens intervals and expiry times to seconds. */
const CONFIG = {
  'node.id': '1',
  'broker.rack': 'rack-1',
  environment: 'test',
  'admin.tokens': TOKEN,
  'http.listener': '127.0.0.1:0',
  'auto.create.topics.enable': 'false',
  'log.index.interval.bytes': '256',
  'log.retention.check.interval.ms': '500',
  'log.segment.delete.delay.ms': '500',
  'log.cleaner.backoff.ms': '250',
  'log.flush.offset.checkpoint.interval.ms': '1000',
  'producer.id.expiration.ms': '5000',
  'offsets.topic.num.partitions': '4',
  'transaction.state.log.num.partitions': '4',
  'offsets.retention.minutes': '1',
  'offsets.retention.check.interval.ms': '1000',
  'group.initial.rebalance.delay.ms': '100',
  'group.min.session.timeout.ms': '500',
  'group.consumer.heartbeat.interval.ms': '500',
  'group.consumer.session.timeout.ms': '5000',
  'slow.request.ms': '5',
  'slo.produce.latency.ms': '20',
  'tracing.sample.ratio': '0.05',
  'max.connections.per.ip': String(CONNECTIONS_PER_IP_MAX),
  'max.incremental.fetch.session.cache.slots': String(FETCH_SESSIONS_MAX),
  'output.bytes.max': String(OUTPUT_BYTES_MAX),
  'connections.max.idle.ms': '15000',
  'request.stall.ms': '1000',
  'metrics.topics.max': '8',
  'metrics.groups.max': '20'
}

/** `cleanup` stops and unmounts everything that this function starts and mounts. */
export async function setStage(folder: string, cleanup: Cleanup, say: (line: string) => void): Promise<Stage> {
  const collector = await Collector.start()
  cleanup.add('collector', () => collector.stop())
  const mainDir = path.join(folder, 'main')
  const smallDir =
    reasonToSkip(['mount', 'umount'], true) === null ? path.join(mountTmpfs(SMALL_DISK_BYTES, cleanup), 'small') : null
  const logFile = path.join(folder, 'broker.log')
  const clusterPlace = `127.0.0.1:${await freePort()}`
  const [broker] = await startBroker(cleanup, {
    config: {
      ...CONFIG,
      'cluster.listener': clusterPlace,
      'log.dirs': [mainDir, ...(smallDir === null ? [] : [smallDir])].join(','),
      'tracing.otlp.endpoint': collector.url
    },
    dataDir: mainDir,
    onOutput: text => fs.appendFileSync(logFile, text)
  })
  const kafka = new Kafka({
    brokers: [broker.bootstrap],
    clientId: 'panels',
    logLevel: logLevel.NOTHING,
    retry: { initialRetryTime: 100, retries: 100, maxRetryTime: 1000 }
  })
  const targets = new Targets(path.join(folder, 'targets.json'))
  targets.add(new URL(broker.adminUrl).host)
  return { broker, kafka, collector, mainDir, smallDir, targets, clusterPlace, folder, cleanup, say }
}

/** Another broker, which Prometheus also scrapes. */
export async function startAnother(
  { cleanup, folder, targets }: Stage,
  name: string,
  config: SpawnOptions['config'] & object
): Promise<SpawnedBroker> {
  const logFile = path.join(folder, `${name}.log`)
  const [broker] = await startBroker(cleanup, {
    config,
    dataDir: path.join(folder, name),
    onOutput: text => fs.appendFileSync(logFile, text)
  })
  targets.add(new URL(broker.adminUrl).host)
  return broker
}

/** Sends a request to the admin port, and reads and discards the response body. */
export async function requestAdmin(
  { broker }: Stage,
  where: string,
  { method = 'GET', body, token = TOKEN }: { method?: string; body?: string; token?: string } = {}
): Promise<Response> {
  const response = await fetch(`${broker.adminUrl}${where}`, {
    method,
    ...(body === undefined ? {} : { body }),
    headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json' }
  })
  await response.arrayBuffer()
  return response
}

/** Repeats `provoke` until the broker's counter has increased, for events that depend on timing. */
export async function repeatUntilCounted(
  { broker }: Stage,
  counter: string,
  provoke: (attempt: number) => Promise<void>
): Promise<void> {
  const read = async (): Promise<number> => {
    const response = await fetch(`${broker.adminUrl}/metrics`, { headers: { authorization: `Bearer ${TOKEN}` } })
    const series = (await response.text()).split('\n').filter(line => line.startsWith(counter))
    return series.reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0)
  }
  const before = await read()
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    await provoke(attempt)
    if ((await read()) > before) return
  }
  throw new Error(`${counter} has not increased in ${ATTEMPTS_MAX} attempts`)
}
