// `streambus topic alter`: changes the settings of a topic and adds partitions.
import { alterConfigs, type ConfigChange, ConfigResourceType, createPartitions, viaController } from '@streambus/admin'
import { check } from '@streambus/client'
import { withController } from '../cluster.ts'
import { ExitCode } from '../exit-codes.ts'
import type { Call } from '../io.ts'
import { parseSettings, settingText } from '../options/settings.ts'
import { readEffectiveRetention } from '../output/effective-retention.ts'
import { printIndented, printJson } from '../output/table.ts'
import { UsageError } from '../usage-error.ts'

export interface TopicAlterOptions {
  readonly partitions?: number
  readonly config?: readonly string[]
  readonly deleteConfig?: readonly string[]
  readonly dryRun?: boolean
}

/** Changes the settings first, and then adds the partitions. */
export async function topicAlter(call: Call<TopicAlterOptions>): Promise<number> {
  const { io, args, options } = call
  const name = args[0] as string
  const settings = parseSettings(options.config ?? [], '--config')
  const changes: ConfigChange[] = [
    ...settings,
    ...(options.deleteConfig ?? []).map(setting => ({ name: setting, value: null }))
  ]
  const { partitions, dryRun: validateOnly = false } = options
  if (changes.length === 0 && partitions === undefined) {
    throw new UsageError('nothing to change: specify --partitions, --config or --delete-config')
  }
  const done: string[] = []
  const keeps = await withController(call, async cluster => {
    if (changes.length > 0) {
      await alterConfigs(cluster, { type: ConfigResourceType.topic, name, changes }, validateOnly)
      done.push(`${changes.length} setting(s)`)
    }
    if (partitions !== undefined) {
      const expansion = { name, count: partitions }
      const results = await createPartitions(viaController(cluster), [expansion], validateOnly, options.timeout)
      for (const result of results) check(`topic ${name}`, result)
      done.push(`${partitions} partitions`)
    }
    return validateOnly ? null : readEffectiveRetention(cluster, name).catch(() => null)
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
