// Broker, disk and network faults, and a healthy rolling restart. Each has a dedicated cluster.
import { allInSync, clientOf, partitionsOf } from '../../../faults/failover/partitions.ts'
import type { Cluster } from '../cluster.ts'
import type { Scenario, Stage } from '../stage.ts'

const TOPICS = ['rf2', 'rf3']
const producer = { type: 'librdkafka-producer', config: { 'message.timeout.ms': 20_000 } } as const

/** A dedicated cluster with traffic on every broker. All partitions survive the loss of one broker. */
export const REPLICATED = {
  cluster: {},
  topics: { rf2: { replicationFactor: 2 }, rf3: { partitions: 5, replicationFactor: 3 } },
  clients: { writer: { ...producer, topics: TOPICS }, reader: { type: 'librdkafka-consumer', topics: TOPICS } }
} satisfies Partial<Scenario>

/** Adds a partition whose only replica is on broker 2. The client `single` writes to it. */
export const MIXED = {
  cluster: {},
  topics: { ...REPLICATED.topics, rf1: { replicas: [[2]] } },
  clients: {
    ...REPLICATED.clients,
    single: { ...producer, topics: ['rf1'] },
    'single-reader': { type: 'librdkafka-consumer', topics: ['rf1'], group: 'single-group' }
  }
} satisfies Partial<Scenario>

/** A script that injects a fault after 15 s and the first commit of `reader`, and records the event `fault`. */
export function fault(inject: (cluster: Cluster) => unknown): (stage: Stage) => Promise<void> {
  return async stage => {
    await Promise.all([stage.at(15), stage.at('reader.committed')])
    stage.event('fault')
    await inject(stage.cluster)
  }
}

export const BROKER_SCENARIOS: readonly Scenario[] = [
  {
    name: 'broker-killed',
    source: 'https://github.com/confluentinc/confluent-kafka-dotnet/issues/1011',
    summary: 'A broker that has the only replica of a partition is killed.',
    ...MIXED,
    script: fault(cluster => cluster.broker(2).kill()),
    proof: ({ total, recent }) =>
      total('single.acked') > 0 && recent('single.acked') === 0 && recent('writer.acked') > 0,
    expect: { symptom: 'fault', cause: 'broker-down', subject: 'broker:2', unavailable: true }
  },
  {
    name: 'broker-isolated',
    source: 'https://byu-se.github.io/idb/incidents/9.html',
    summary: 'A network partition separates the first active controller from the other brokers.',
    ...MIXED,
    cluster: { faults: ['network'] },
    async script(stage) {
      await fault(cluster => cluster.isolate(1))(stage)
      await stage.at(stage.cluster.now() + 20)
      const partitions = await partitionsOf(clientOf(stage.cluster.addresses().slice(1).join(',')), stage.name('rf3'))
      stage.event('in-isr', partitions.filter(({ isr }) => isr.includes(1)).length)
      stage.event('shrunk', partitions.filter(({ isr }) => isr.length === 2).length)
    },
    proof: ({ total, recent }) => total('shrunk') > 0 && total('in-isr') === 0 && recent('reader.consumed') > 0,
    expect: { symptom: 'fault', cause: ['broker-down', 'broker-unresponsive'], subject: 'broker:1' }
  },
  {
    name: 'majority-lost',
    source: 'https://byu-se.github.io/idb/incidents/9.html',
    summary: 'Three of the five brokers fail together, so the metadata quorum has no majority.',
    ...MIXED,
    script: fault(cluster => Promise.all([1, 3, 4].map(nodeId => cluster.broker(nodeId).kill()))),
    proof: ({ total, recent }) => total('writer.acked') > 0 && recent('writer.error._MSG_TIMED_OUT') > 0,
    expect: {
      symptom: 'fault',
      cause: ['quorum-lost', 'broker-down'],
      subject: ['cluster', 'broker:1'],
      unavailable: true
    }
  },
  {
    name: 'disk-full',
    source: 'https://github.com/confluentinc/cp-helm-charts/issues/400',
    summary: 'The disk fills up on a broker that has the only replica of a partition.',
    ...MIXED,
    cluster: { faults: ['full-disk'] },
    script: fault(cluster => cluster.fillDisk(2)),
    proof: ({ total, recent }) =>
      total('single.acked') > 0 && recent('single.acked') === 0 && recent('single.error') > 0,
    expect: { symptom: 'fault', cause: 'disk-full', subject: 'broker:2', unavailable: true }
  },
  {
    name: 'disk-slow',
    source: 'https://coderapp.vercel.app/answer/54166429',
    summary: 'A cloud volume has used up its burst credits, and each fsync of one broker takes 800 ms.',
    ...MIXED,
    cluster: { faults: ['slow-disk'] },
    script: fault(cluster => cluster.slowDisk(2, 800)),
    proof: ({ recent }) => recent('single.slow') > 0.9 * recent('single.acked'),
    expect: { symptom: 'fault', cause: 'disk-slow', subject: 'broker:2' }
  },
  {
    name: 'rolling-restart',
    source: 'https://github.com/strimzi/strimzi-kafka-operator/issues/3749',
    summary: 'An operator restarts each broker gracefully, and waits for full ISRs before the next one.',
    ...REPLICATED,
    // KafkaJS rejoins its group whenever a leader changes.
    clients: {
      ...REPLICATED.clients,
      rejoiner: { type: 'kafkajs-consumer', topics: TOPICS, group: 'rejoining-group' }
    },
    async script(stage) {
      const client = clientOf(stage.cluster.addresses().join(','))
      for (const broker of stage.cluster.brokers) {
        await stage.at(broker.nodeId * 15)
        await broker.stop()
        await broker.start()
        for (const topic of TOPICS) await allInSync(client, stage.name(topic))
        stage.event('restarted')
      }
    },
    // A starting broker takes CPU time from the others. The 80 s of restarts can fire only the shortened rules.
    transientAlerts: ['HighProduceLatency', 'FlushSlow', 'RaftFsyncSlow'],
    proof: ({ total, recent }) =>
      total('restarted') === 5 && total('writer.error._MSG_TIMED_OUT') === 0 && recent('reader.consumed') > 0
  }
]
