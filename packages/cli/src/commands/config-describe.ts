// `streambus config describe`: prints the settings of a topic, group or broker, by default only changed ones.
import {
  ConfigResourceType,
  configResourceText,
  describeConfigs,
  isBrokerOverride,
  isOverride,
  sourceName
} from '@streambus/admin'
import { withCluster } from '../cluster.ts'
import { ExitCode } from '../exit-codes.ts'
import type { Call } from '../io.ts'
import { parseResource } from '../options/settings.ts'
import { printJson, printTable } from '../output/table.ts'

/** The source name of static settings, which the table abbreviates. */
const STATIC_SOURCE = sourceName(4)

export async function configDescribe(call: Call<{ readonly all?: boolean }>): Promise<number> {
  const { io, args, options } = call
  const resource = parseResource(args[0] as string, args[1] as string)
  const configs = await withCluster(call, cluster => describeConfigs(cluster, resource))
  const isWanted = resource.type === ConfigResourceType.broker ? isBrokerOverride : isOverride
  const rows = configs
    .filter(config => options.all || isWanted(config))
    .map(config => ({
      name: config.name,
      value: config.isSensitive ? null : config.value,
      source: sourceName(config.configSource),
      isReadOnly: config.readOnly,
      isSensitive: config.isSensitive
    }))
    .sort((a, b) => (a.name < b.name ? -1 : 1))
  if (options.json) printJson(io.stdout, rows)
  else if (rows.length === 0) {
    io.stderr.line(`${configResourceText(resource)}: no overrides; --all shows all settings`)
  } else {
    printTable(
      io.stdout,
      [
        { title: 'SETTING', value: row => row.name },
        { title: 'VALUE', value: row => (row.isSensitive ? '(hidden)' : (row.value ?? '')), canTruncate: true },
        { title: 'FROM', value: row => (row.source === STATIC_SOURCE ? 'start' : row.source) },
        { title: '', value: row => (row.isReadOnly ? 'requires a restart' : ''), canOmit: true }
      ],
      rows
    )
  }
  return ExitCode.ok
}
