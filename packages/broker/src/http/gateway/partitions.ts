// Gives the HTTP gateway the cluster's topics and partitions.
import type { Clock } from '@streambus/base'
import type { GatewayHost, Topic } from '@streambus/gateway'
import { produceApi } from '@streambus/protocol'
import { InvalidRecordError, validateBatch } from '@streambus/protocol/records'
import type { ConfigValues } from '../../config/schema.ts'
import { batchRulesOf, type TopicSettings } from '../../config/topic.ts'
import type { Commands } from '../../controller/controller.ts'
import { storedIdPartitionCount } from '../../handlers/id-partitions.ts'
import type { TopicImage } from '../../metadata/image.ts'
import type { DataAccess } from '../../partition-access/cluster-access.ts'
import { asOutcome, DataAccessError } from '../../partition-access/partition-access.ts'
import { CoordinatorError } from '../../rpc/coordinator-error.ts'
import type { BatchChecks } from '../schema-registry/batch-checks.ts'

/** A reader's other partitions wait for a read, so it gives up sooner than other users of PartitionReader. */
const READ_OPTIONS = { timeoutMs: 5_000 }

export interface PartitionOptions {
  readonly clock: Clock
  readonly settings: () => ConfigValues
  readonly schemas: Pick<BatchChecks, 'checkNow' | 'checkLater'>
  readonly broker: {
    readonly controller: Commands
    readonly data: Pick<DataAccess, 'reader' | 'writer'>
    readonly settingsOf: (topic: TopicImage) => TopicSettings
  }
}

type Partitions = GatewayHost['partitions']

export class ClusterPartitions implements Partitions {
  readonly #options: PartitionOptions
  /** The image replaces a topic's map of settings when one changes. */
  readonly #settings = new WeakMap<object, { readonly broker: ConfigValues; readonly topic: TopicSettings }>()

  constructor(options: PartitionOptions) {
    this.#options = options
  }

  topic(name: string): Topic | undefined {
    const topic = this.#options.broker.controller.image.topicByName(name)
    if (topic === undefined) return undefined
    const { maxMessageBytes, log } = this.#settingsOf(topic)
    return {
      name,
      id: topic.id,
      partitionCount: topic.partitions.length,
      batchBytesMax: Math.min(maxMessageBytes, log.segmentBytes),
      retentionMs: log.retentionMs,
      hasLeader: partition => (topic.partitions[partition]?.leader ?? -1) >= 0
    }
  }

  #settingsOf(topic: TopicImage): TopicSettings {
    const { settings, broker } = this.#options
    let entry = this.#settings.get(topic.configs)
    if (entry?.broker !== settings()) {
      entry = { broker: settings(), topic: broker.settingsOf(topic) }
      this.#settings.set(topic.configs, entry)
    }
    return entry.topic
  }

  readonly append: Partitions['append'] = request => this.#data.writer.append(request).catch(asOutcome)
  readonly appendOnce: Partitions['appendOnce'] = request => this.#data.writer.appendOnce(request).catch(asOutcome)
  readonly read: Partitions['read'] = request => this.#data.reader.read(request, READ_OPTIONS).catch(asOutcome)
  readonly follow: Partitions['follow'] = request => this.#data.reader.follow(request, READ_OPTIONS)

  get #data(): PartitionOptions['broker']['data'] {
    return this.#options.broker.data
  }

  async check(name: string, batch: Buffer): ReturnType<Partitions['check']> {
    const { broker, schemas, clock } = this.#options
    const topic = broker.controller.image.topicByName(name)
    if (topic === undefined) return null
    const settings = this.#settingsOf(topic)
    const { schemaRules } = settings
    try {
      const context = { apiVersion: produceApi.accepted.max, nowMs: clock.wallMs(), inlineBytesMax: batch.length }
      const rules = batchRulesOf(settings, context)
      // Validation would stamp the append time into the caller's batch.
      validateBatch(rules.timestampType === 'LogAppendTime' ? Buffer.from(batch) : batch, 0, batch.length, rules)
      if (schemaRules !== null && !schemas.checkNow(name, schemaRules, batch))
        await schemas.checkLater(name, schemaRules, batch)
      return null
    } catch (error) {
      if (!(error instanceof InvalidRecordError)) throw error
      return Object.assign(new DataAccessError(error.error.name, error.message), { recordErrors: error.recordErrors })
    }
  }

  idPartitionCount({ id }: Topic): ReturnType<Partitions['idPartitionCount']> {
    const { controller } = this.#options.broker
    return storedIdPartitionCount({ controller, image: controller.image }, id).catch((error: unknown) => {
      if (error instanceof CoordinatorError) return new DataAccessError(error.errorName, error.message)
      throw error
    })
  }
}
