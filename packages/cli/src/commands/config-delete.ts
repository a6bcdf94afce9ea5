// `streambus config delete`: resets settings of a topic, group or broker to the values they inherit.
import { alterConfigs, configResourceText } from '@streambus/admin'
import { withController } from '../cluster.ts'
import { ExitCode } from '../exit-codes.ts'
import type { Call } from '../io.ts'
import { parseResource } from '../options/settings.ts'
import { printJson } from '../output/table.ts'

export async function configDelete(call: Call<{ readonly dryRun?: boolean }>): Promise<number> {
  const { io, args, options } = call
  const [kind = '', name = '', ...settings] = args
  const resource = parseResource(kind, name)
  const changes = settings.map(setting => ({ name: setting, value: null }))
  const validateOnly = options.dryRun ?? false
  await withController(call, cluster => alterConfigs(cluster, { ...resource, changes }, validateOnly))
  if (options.json)
    printJson(io.stdout, { resource: configResourceText(resource), deleted: settings, dryRun: validateOnly })
  else
    io.stdout.line(
      `${configResourceText(resource)}: ${validateOnly ? 'valid (dry run)' : 'reset to default'}: ${settings.join(', ')}`
    )
  return ExitCode.ok
}
