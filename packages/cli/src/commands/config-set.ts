// `streambus config set`: changes settings of a topic, group or broker, either all of them or none.
import { alterConfigs, ConfigResourceType, configResourceText, settingsWithoutEffect } from '@streambus/admin'
import { withController } from '../cluster.ts'
import { ExitCode } from '../exit-codes.ts'
import type { Call } from '../io.ts'
import { parseResource, parseSettings, settingText } from '../options/settings.ts'
import { readEffectiveRetention } from '../output/effective-retention.ts'
import { printIndented, printJson } from '../output/table.ts'

export async function configSet(call: Call<{ readonly dryRun?: boolean }>): Promise<number> {
  const { io, args, options } = call
  const [kind = '', name = '', ...pairs] = args
  const resource = parseResource(kind, name)
  const settings = parseSettings(pairs, 'setting')
  const validateOnly = options.dryRun ?? false
  const retention = await withController(call, async cluster => {
    await alterConfigs(cluster, { ...resource, changes: settings }, validateOnly)
    // The change has succeeded, so a failure to describe it is not an error.
    const names = settings.map(setting => setting.name)
    const ignored = await settingsWithoutEffect(cluster, resource, names).catch(() => [])
    if (ignored.length > 0) io.stderr.line(`streambus: no effect in StreamBus: ${ignored.join(', ')}`)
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
