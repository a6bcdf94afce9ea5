// A whole broker in memory, for tests that follow a setting from the configuration to its effect.
import { setImmediate, setTimeout } from 'node:timers/promises'
import { type ClientOptions, createClient } from '@streambus/client'
import { type ApiSchema, errorByCode, type Input } from '@streambus/protocol'
import { ManualClock, MemoryDisk, SeededPrng, type StartOptions, startBroker } from '@streambus/testkit'
import { pino } from 'pino'
import { onTestFinished } from 'vitest'

/** Options for a broker that uses the real file system. */
export const ON_FILES = { memory: false }

export type Send = <Req, Res>(api: ApiSchema<Req, Res>, body: Input<Req>) => Promise<Res>

export function collectingLogger() {
  const logs: Record<string, unknown>[] = []
  return { logs, logger: pino({}, { write: line => void logs.push(JSON.parse(line)) }) }
}

export const errorOf = (result?: { readonly errorCode: number }): string => errorByCode(result?.errorCode ?? -1).name

/** The broker's time stands still until the test advances `clock`. It has the topic `t`, and stops with the test. */
export async function brokerWith(config: StartOptions['config'], options: StartOptions = {}) {
  const clock = new ManualClock(Date.now())
  const disk = new MemoryDisk()
  const { logger, logs } = collectingLogger()
  const broker = await startBroker({
    logger,
    clock,
    ...(options.memory !== false && { disk }),
    prng: new SeededPrng(1),
    topics: ['t'],
    config: { 'offsets.topic.num.partitions': 1, 'transaction.state.log.num.partitions': 1, ...config },
    ...options
  })
  onTestFinished(() => broker.stop())
  const connect = (own: Partial<ClientOptions> = {}) => {
    const client = createClient({ bootstrap: broker.bootstrap, clientId: 'test', ...own })
    onTestFinished(() => client.destroy())
    return client
  }
  const client = connect()
  const send: Send = async (api, body) => (await client.any()).send(api, body)
  const logOf = (topic = 't', index = 0) => broker.broker.parts!.partitions.find(topic, index)!.log
  /** Advances the time in steps of a second, and lets the broker finish the work of each. */
  const pass = async (ms: number): Promise<void> => {
    for (let leftMs = ms; leftMs > 0; leftMs -= 1_000) {
      clock.advance(Math.min(leftMs, 1_000))
      for (let turn = 0; turn < 20; turn++) await setImmediate()
    }
  }
  const whileTimePasses = async <T>(work: Promise<T>): Promise<T> => {
    const pending = Symbol()
    while ((await Promise.race([work, Promise.resolve(pending)])) === pending) await setTimeout(2).then(() => pass(10))
    return work
  }
  return { whileTimePasses, pass, logs, broker, clock, disk, client, connect, send, logOf }
}
