// `streambus topic create`: creates one or more topics.
import { createTopics, viaController } from '@streambus/admin'
import { check } from '@streambus/client'
import { type CreateTopicsResponse, Errors } from '@streambus/protocol'
import { withController } from '../cluster.ts'
import { ExitCode } from '../exit-codes.ts'
import type { Call } from '../io.ts'
import { parseSettings, settingText } from '../options/settings.ts'
import { type EffectiveRetention, readEffectiveRetention } from '../output/effective-retention.ts'
import { printIndented, printJson } from '../output/table.ts'

export interface TopicCreateOptions {
  readonly partitions?: number
  readonly replicationFactor?: number
  readonly config?: readonly string[]
  readonly ifNotExists?: boolean
  readonly dryRun?: boolean
}

/** Creates the named topics, prints the results, then throws the first error. */
export async function topicCreate(call: Call<TopicCreateOptions>): Promise<number> {
  const { args, options } = call
  const configs = parseSettings(options.config ?? [], '--config')
  const { partitions, replicationFactor, timeout: timeoutMs, dryRun: validateOnly = false } = options
  const newTopics = args.map(name => ({ name, partitions, replicationFactor, configs }))
  const isTolerated = (code: number): boolean =>
    options.ifNotExists === true && code === Errors.TOPIC_ALREADY_EXISTS.code
  const { topics, kept } = await withController(call, async cluster => {
    const results = await createTopics(viaController(cluster), newTopics, validateOnly, timeoutMs)
    const created = options.dryRun ? [] : results.filter(({ errorCode }) => errorCode === 0)
    const found = new Map<string, EffectiveRetention>()
    for (const { name } of created) {
      // The topic exists even if its retention cannot be read.
      const each = await readEffectiveRetention(cluster, name).catch(() => null)
      if (each !== null) found.set(name, each)
    }
    // Without DESCRIBE_CONFIGS the response has −1 for both counts.
    const outcomes = results.map(topic =>
      topic.errorCode !== 0 || topic.numPartitions >= 0
        ? topic
        : { ...topic, numPartitions: partitions ?? -1, replicationFactor: replicationFactor ?? -1 }
    )
    return { topics: outcomes, kept: found }
  })
  const done = topics.filter(({ errorCode }) => errorCode === 0 || isTolerated(errorCode))
  report(call, done, { kept, settings: configs.map(settingText) })
  for (const topic of topics) if (!isTolerated(topic.errorCode)) check(`topic ${topic.name}`, topic)
  return ExitCode.ok
}

function report(
  { io, options }: Call<TopicCreateOptions>,
  done: CreateTopicsResponse['topics'],
  { kept, settings }: { readonly kept: ReadonlyMap<string, EffectiveRetention>; readonly settings: readonly string[] }
): void {
  if (options.json) {
    printJson(
      io.stdout,
      done.map(topic => ({
        name: topic.name,
        id: topic.topicId,
        partitions: topic.numPartitions,
        replicationFactor: topic.replicationFactor,
        created: topic.errorCode === 0 && !options.dryRun,
        keptAtMost: kept.get(topic.name)?.kept ?? null
      }))
    )
  } else {
    for (const { name, errorCode, numPartitions } of done) {
      const verb = options.dryRun ? 'can be created' : 'created'
      const count = numPartitions < 0 ? '' : `, ${numPartitions} partition(s)`
      io.stdout.line(`topic ${name} ${errorCode === 0 ? verb + count : 'already exists'}`)
      if (errorCode === 0 && settings.length > 0) printIndented(io.stdout, settings.join(', '))
      const text = kept.get(name)?.text
      if (text) printIndented(io.stdout, `keeps ${text}`)
    }
  }
}
