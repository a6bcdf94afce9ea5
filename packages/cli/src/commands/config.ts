// `streambus config`: describes, sets and resets the settings of a topic, group or broker.
import {
  alterConfigs,
  ConfigResourceType,
  configResourceText,
  describeConfigs,
  isBrokerOverride,
  isOverride,
  settingsWithoutEffect,
  sourceName
} from '@streambus/admin'
import { withCluster, withController } from '../cluster.ts'
import { confirmConfigUpdate, type DataLossOptions } from '../data-loss.ts'
import { ExitCode } from '../exit-codes.ts'
import type { Call } from '../io.ts'
import { parseResource, parseSettings, settingText } from '../options/settings.ts'
import { readEffectiveRetention } from '../output/effective-retention.ts'
import { printIndented, printJson, printList, printResult } from '../output/table.ts'

/** The source name of static settings, which the table abbreviates. */
const STATIC_SOURCE = sourceName(4)

export async function configDescribe(call: Call<{ readonly all?: boolean }>): Promise<number> {
  const { args, options } = call
  const resource = parseResource(args[0] as string, args[1] as string)
  const configs = await withCluster(call, cluster => describeConfigs(cluster, resource))
  const isChanged = resource.type === ConfigResourceType.broker ? isBrokerOverride : isOverride
  const rows = configs
    .filter(config => options.all || isChanged(config))
    .map(config => ({
      name: config.name,
      value: config.isSensitive ? null : config.value,
      source: sourceName(config.configSource),
      isReadOnly: config.readOnly,
      isSensitive: config.isSensitive
    }))
    .sort((a, b) => (a.name < b.name ? -1 : 1))
  return printList(call, rows, `${configResourceText(resource)}: no overrides; --all shows all settings`, [
    { title: 'SETTING', value: row => row.name },
    { title: 'VALUE', value: row => (row.isSensitive ? '(hidden)' : (row.value ?? '')), canTruncate: true },
    { title: 'FROM', value: row => (row.source === STATIC_SOURCE ? 'start' : row.source) },
    { title: '', value: row => (row.isReadOnly ? 'requires a restart' : ''), canOmit: true }
  ])
}

/** Changes settings of a topic, group or broker, either all of them or none. */
export async function configSet(call: Call<DataLossOptions>): Promise<number> {
  const { io, args, options } = call
  const [kind = '', name = '', ...pairs] = args
  const resource = parseResource(kind, name)
  const settings = parseSettings(pairs, 'setting')
  const validateOnly = options.dryRun ?? false
  if (!(await confirmConfigUpdate(call, { ...resource, changes: settings }))) return ExitCode.failure
  const retention = await withController(call, async cluster => {
    await alterConfigs(cluster, { ...resource, changes: settings }, validateOnly)
    // The change has succeeded, so a failure to describe it is not an error.
    const names = settings.map(setting => setting.name)
    const ignoredSettings = await settingsWithoutEffect(cluster, resource, names).catch(() => [])
    if (ignoredSettings.length > 0) io.stderr.line(`streambus: no effect in StreamBus: ${ignoredSettings.join(', ')}`)
    const showsRetention = resource.type === ConfigResourceType.topic && !validateOnly
    return showsRetention ? readEffectiveRetention(cluster, name).catch(() => null) : null
  })
  const set = settings.map(settingText)
  if (options.json) printJson(io.stdout, { resource: configResourceText(resource), set, dryRun: validateOnly })
  else {
    io.stdout.line(`${configResourceText(resource)}: ${validateOnly ? 'valid (dry run)' : 'set'}: ${set.join(', ')}`)
    if (retention?.text) printIndented(io.stdout, `keeps ${retention.text}`)
  }
  return ExitCode.ok
}

export async function configDelete(call: Call<DataLossOptions>): Promise<number> {
  const { args, options } = call
  const [kind = '', name = '', ...settings] = args
  const resource = parseResource(kind, name)
  const changes = settings.map(setting => ({ name: setting, value: null }))
  const validateOnly = options.dryRun ?? false
  if (!(await confirmConfigUpdate(call, { ...resource, changes }))) return ExitCode.failure
  await withController(call, cluster => alterConfigs(cluster, { ...resource, changes }, validateOnly))
  const subject = configResourceText(resource)
  const text = `${subject}: ${validateOnly ? 'valid (dry run)' : 'reset to default'}: ${settings.join(', ')}`
  return printResult(call, { resource: subject, deleted: settings, dryRun: validateOnly }, text)
}
