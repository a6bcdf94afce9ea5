// Runs the clients that a scenario declares: the Node libraries in this process, and the others in client.py.
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { Consumer, type SASLOptions } from '@platformatic/kafka'
import type { Producer } from 'kafkajs'
import type { ClientSpec, KafkajsConsumer, KafkajsProducer, Moment, PlatformaticConsumer } from './scenario.ts'
import type { Stage } from './stage.ts'

/** The default `stopAt` is a day, so the client runs until the process exits. */
const DEFAULTS = {
  topics: ['events'],
  group: 'group',
  stopAt: 86_400 as Moment,
  everySeconds: 1,
  records: 10,
  bytes: 20
}

const RESTART_MS = 5_000

/** A client's declaration with the defaults applied, and with prefixed topics and group. */
type Resolved<Spec = unknown> = Spec & typeof DEFAULTS

export async function runClient(stage: Stage, client: string, declared: ClientSpec): Promise<void> {
  const merged = { ...DEFAULTS, ...declared }
  const spec = { ...merged, topics: merged.topics.map(topic => stage.name(topic)), group: stage.name(merged.group) }
  await stage.at(spec.startAt ?? 0)
  let isStopped = false
  void stage.at(spec.stopAt).then(() => (isStopped = true))
  do {
    try {
      await runUntilStopped(stage, client, spec)
      break
    } catch (error) {
      if (spec.isSupervised !== true) throw error
      stage.event(`${client}.error.${errorName(error as Error)}`)
      await sleep(RESTART_MS)
    }
  } while (!isStopped)
  stage.event(`${client}.stopped`)
}

async function runUntilStopped(stage: Stage, client: string, spec: Resolved<ClientSpec>): Promise<void> {
  if (spec.type === 'kafkajs-producer') await kafkajsProducer(stage, client, spec)
  else if (spec.type === 'kafkajs-consumer') await kafkajsConsumer(stage, client, spec)
  else if (spec.type === 'platformatic-consumer') await platformaticConsumer(stage, client, spec)
  else {
    const argument = JSON.stringify({
      ...spec,
      prefix: stage.name(''),
      clientId: stage.name(client),
      bootstrap: stage.cluster.addresses('login' in spec).join(',')
    })
    const input = { stop: spec.stopAt, ...('pause' in spec && { pause: spec.pause.at }) }
    await stage.spawn(client, [stage.python, path.join(import.meta.dirname, 'client.py'), argument], input)
  }
}

async function kafkajsProducer(stage: Stage, client: string, spec: Resolved<KafkajsProducer>): Promise<void> {
  const { transaction, perSend } = spec
  const config = {
    ...(transaction && { transactionalId: stage.name(transaction.id), idempotent: true }),
    ...spec.config
  }
  let sequence = 0
  const record = () => ({ key: spec.key === undefined ? `key-${sequence++}` : spec.key, value: 'x'.repeat(spec.bytes) })
  let producer: Producer | null = null
  let isStopped = false
  const stopped = stage.at(spec.stopAt).then(() => (isStopped = true))
  while (!isStopped) {
    const sendAt = stage.cluster.now()
    let mustClose = perSend === 'close'
    try {
      if (producer === null) {
        const created = stage.kafkajs(client, spec.login, spec.client).producer(config)
        stage.event(`${client}.created`)
        await created.connect()
        producer = created
        stage.event(`${client}.connected`)
      }
      const open = transaction && (await producer.transaction())
      for (const topic of spec.topics) {
        const sentMs = performance.now()
        await (open ?? producer).send({ topic, messages: Array.from({ length: spec.records }, record), ...spec.send })
        if (spec.reportsLatency) stage.event(`${client}.latency`, Math.round(performance.now() - sentMs))
        stage.event(`${client}.acked`, spec.records)
      }
      if (open) {
        await stage.at(sendAt + (transaction.openSeconds ?? 0))
        await open.commit()
        stage.event(`${client}.committed`)
      }
    } catch (error) {
      stage.event(`${client}.error.${errorName(error as Error)}`)
      // An application replaces a producer whose transaction or authentication has failed.
      mustClose ||= transaction !== undefined || spec.login !== undefined
    }
    if (mustClose) await producer?.disconnect()
    if (mustClose || perSend === 'leak') producer = null
    await Promise.race([stage.at(sendAt + spec.everySeconds), stopped])
  }
  await producer?.disconnect()
}

/** The name of the innermost error. The libraries keep a Kafka error's name in `type` or `apiId`. */
function errorName(error: Error & { type?: string; apiId?: string; code?: string; errors?: unknown[] }): string {
  const inner = error.errors?.at(-1) ?? error.cause
  return inner instanceof Error ? errorName(inner) : (error.type ?? error.apiId ?? error.code ?? error.name)
}

async function kafkajsConsumer(stage: Stage, client: string, spec: Resolved<KafkajsConsumer>): Promise<void> {
  const consumer = stage.kafkajs(client, spec.login, spec.client).consumer({ groupId: spec.group, ...spec.config })
  stage.event(`${client}.created`)
  const fatal = Promise.withResolvers<Error>()
  consumer.on(consumer.events.GROUP_JOIN, () => stage.event(`${client}.joined`))
  consumer.on(consumer.events.COMMIT_OFFSETS, () => stage.event(`${client}.committed`))
  consumer.on(consumer.events.CRASH, ({ payload: { error, restart } }) => {
    stage.event(`${client}.crashed`)
    if (!spec.isSupervised) return
    if (restart) stage.event(`${client}.error.${errorName(error)}`)
    else fatal.resolve(error)
  })
  try {
    await consumer.connect()
    await consumer.subscribe({ topics: spec.topics, fromBeginning: true })
    await consumer.run({
      autoCommit: spec.autoCommit ?? true,
      async eachMessage({ partition, message }) {
        const fails = Number(message.offset) >= (spec.failFromOffset ?? Number.POSITIVE_INFINITY)
        stage.event(fails ? `${client}.error.handler` : `${client}.consumed.${partition}`)
        if (spec.reportsLatency) stage.event(`${client}.latency`, Date.now() - Number(message.timestamp))
        if (fails) throw new Error('the handler cannot process this record')
      }
    })
    await untilStopped(stage, spec, fatal.promise)
  } finally {
    await consumer.disconnect()
  }
}

async function platformaticConsumer(stage: Stage, client: string, spec: Resolved<PlatformaticConsumer>): Promise<void> {
  const { topics, group, login } = spec
  const consumer = new Consumer({
    clientId: stage.name(client),
    bootstrapBrokers: stage.cluster.addresses(login !== undefined),
    ...(login && { sasl: stage.sasl(login) as SASLOptions }),
    retries: 100,
    groupId: group,
    maxWaitTime: 1_000,
    ...spec.config
  })
  stage.event(`${client}.created`)
  const fatal = Promise.withResolvers<Error>()
  const onError = (error: Error): void => {
    if (spec.isSupervised) fatal.resolve(error)
    else stage.event(`${client}.error.${errorName(error)}`)
  }
  consumer.on('consumer:group:join', () => stage.event(`${client}.joined`))
  consumer.on('error', onError)
  try {
    const options = { topics, mode: 'committed', fallbackMode: 'earliest', autocommit: 5_000 } as const
    const stream = await consumer.consume({ ...options, ...spec.consume })
    stream.on('data', ({ partition, timestamp }) => {
      stage.event(`${client}.consumed.${partition}`)
      if (spec.reportsLatency) stage.event(`${client}.latency`, Date.now() - Number(timestamp))
    })
    stream.on('error', onError)
    await untilStopped(stage, spec, fatal.promise)
  } finally {
    await consumer.close(true)
  }
}

/** Rejects with the fatal error, if that comes first. */
async function untilStopped(stage: Stage, { stopAt }: Resolved, fatal: Promise<Error>): Promise<void> {
  const error = await Promise.race([stage.at(stopAt), fatal])
  if (error !== undefined) throw error
}
