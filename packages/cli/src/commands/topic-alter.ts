// `streambus topic alter`: changes the settings of a topic and adds partitions.

import { check } from '@streambus/client'
import { createPartitionsApi } from '@streambus/protocol'
import type { ClusterClient } from '@streambus/wire-client'
import { alterConfigs, type ConfigChange, DELETE, ResourceType, SET } from '../config-resource.ts'
import { withController } from '../controller.ts'
import { ExitCode } from '../exit-codes.ts'
import type { Call } from '../io.ts'
import { keptByTopic } from '../kept.ts'
import { printIndented, printJson } from '../output/table.ts'
import { parseSettings, settingText } from '../setting-values.ts'
import { UsageError } from '../usage-error.ts'

export interface TopicAlterOptions {
  readonly partitions?: number
  readonly config?: readonly string[]
  readonly deleteConfig?: readonly string[]
  readonly dryRun?: boolean
}

/** Settings first, then partitions; each step is printed when it is done. */
export async function topicAlter(call: Call<TopicAlterOptions>): Promise<number> {
  const { io, args, options } = call
  const name = args[0] as string
  const settings = parseSettings(options.config ?? [], '--config')
  const changes: ConfigChange[] = [
    ...settings.map(pair => ({ ...pair, operation: SET }) as const),
    ...(options.deleteConfig ?? []).map(setting => ({ name: setting, value: null, operation: DELETE }) as const)
  ]
  const { partitions, dryRun: validateOnly = false } = options
  if (changes.length === 0 && partitions === undefined) {
    throw new UsageError('nothing to change: specify --partitions, --config or --delete-config')
  }
  const done: string[] = []
  const keeps = await withController(call, async cluster => {
    if (changes.length > 0) {
      await alterConfigs(cluster, { resource: { type: ResourceType.topic, name }, changes, validateOnly })
      done.push(`${changes.length} setting(s)`)
    }
    if (partitions !== undefined) {
      await addPartitions(cluster, { name, count: partitions, timeoutMs: options.timeout, validateOnly })
      done.push(`${partitions} partitions`)
    }
    return validateOnly ? null : keptByTopic(cluster, name).catch(() => null)
  })
  if (options.json) {
    printJson(io.stdout, { name, changed: done, dryRun: validateOnly, keptAtMost: keeps?.kept ?? null })
    return ExitCode.ok
  }
  const deleted = (options.deleteConfig ?? []).map(setting => `${setting} reset to default`)
  const what = [
    ...settings.map(settingText),
    ...deleted,
    ...(partitions === undefined ? [] : [`${partitions} partitions`])
  ]
  io.stdout.line(`topic ${name}: ${validateOnly ? 'valid (dry run)' : 'changed'}: ${what.join(', ')}`)
  if (keeps?.text) printIndented(io.stdout, `keeps ${keeps.text}`)
  return ExitCode.ok
}

async function addPartitions(
  cluster: ClusterClient,
  { name, count, timeoutMs, validateOnly }: { name: string; count: number; timeoutMs: number; validateOnly: boolean }
): Promise<void> {
  const request = { topics: [{ name, count, assignments: null }], timeoutMs, validateOnly }
  const { results } = await cluster.retry(async () => (await cluster.controller()).send(createPartitionsApi, request))
  for (const result of results) check(`topic ${name}`, result)
}
