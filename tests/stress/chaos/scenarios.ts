// The chaos scenarios: many huge announced requests, and more connections than file descriptors.

import { setTimeout as sleep } from 'node:timers/promises'
import { SpawnedBroker } from '@streambus/testkit'
import { runningMs } from '../../../tools/wait.ts'
import { ControlClient } from '../fuzz/control.ts'
import { type Address, Crowd, latencies } from './hostile.ts'

export interface Outcome {
  readonly isAlive: boolean
  /** The request latencies of the well-behaved clients during the scenario, ascending. */
  readonly latenciesMs: readonly number[]
  readonly residentGrowthBytes: number
  /** The misbehaving connections that the broker kept open. */
  readonly keptConnections: number
  /** Whether the broker served a new client afterwards. */
  readonly servesNewcomers: boolean
}

const ANNOUNCED_BYTES = 90_000_000

export interface AnnounceOptions {
  readonly connections: number
  readonly sentBytes: number
  readonly watchMs: number
}

/** Each connection sends the start of a 90 MB frame, while a normal client runs. This exhausts Kafka's heap. */
export async function bigAnnouncements(options: AnnounceOptions): Promise<Outcome> {
  return withBroker({}, async (broker, control, crowd) => {
    const residentBytes = broker.residentBytes
    const kept = await crowd.arrive(addressOf(broker), options.connections)
    crowd.announce(ANNOUNCED_BYTES, options.sentBytes)
    const latenciesMs = await latencies(() => produceAndRead(control), sleep(options.watchMs))
    return { kept, latenciesMs, residentGrowthBytes: broker.residentBytes - residentBytes }
  })
}

export interface DescriptorOptions {
  readonly descriptors: number
  readonly connections: number
  readonly watchMs: number
}

/** Opens more connections than there are file descriptors, while a normal client runs. This makes Kafka exit. */
export async function scarceDescriptors(options: DescriptorOptions): Promise<Outcome> {
  return withBroker({ descriptorsMax: options.descriptors }, async (broker, control, crowd) => {
    const residentBytes = broker.residentBytes
    let kept = 0
    const arriving = async (): Promise<void> => {
      kept = await crowd.arrive(addressOf(broker), options.connections, options.watchMs)
    }
    const latenciesMs = await latencies(() => produceAndRead(control), arriving())
    return { kept, latenciesMs, residentGrowthBytes: broker.residentBytes - residentBytes }
  })
}

interface Watched {
  readonly kept: number
  readonly latenciesMs: readonly number[]
  readonly residentGrowthBytes: number
}

async function withBroker(
  options: { readonly descriptorsMax?: number },
  watch: (broker: SpawnedBroker, control: ControlClient, crowd: Crowd) => Promise<Watched>
): Promise<Outcome> {
  const broker = await SpawnedBroker.start(options)
  const control = new ControlClient(addressOf(broker))
  const crowd = new Crowd()
  try {
    await control.prepare()
    const { kept, latenciesMs, residentGrowthBytes } = await watch(broker, control, crowd)
    crowd.leave()
    return {
      isAlive: broker.isRunning,
      latenciesMs,
      residentGrowthBytes,
      keptConnections: kept,
      servesNewcomers: await servesNewClient(addressOf(broker))
    }
  } finally {
    crowd.leave()
    control.close()
    await broker.stop()
  }
}

async function produceAndRead(control: ControlClient): Promise<void> {
  await control.produce(0)
  await control.ping()
}

/** Retries, because the broker accepts new connections only after it has noticed the closed ones. */
async function servesNewClient(address: Address): Promise<boolean> {
  const deadlineMs = runningMs() + 5000
  while (runningMs() < deadlineMs) {
    const client = new ControlClient(address)
    try {
      await client.ping()
      return true
    } catch {
      await sleep(50)
    } finally {
      client.close()
    }
  }
  return false
}

function addressOf(broker: SpawnedBroker): Address {
  const [host = '', port = ''] = broker.bootstrap.split(':')
  return { host, port: Number(port) }
}
