// `streambus feature set`: raises or lowers protocol features of the cluster, either all of them or none.
import { updateFeatures } from '@streambus/admin'
import { printable } from '@streambus/admin/format'
import { withController } from '../cluster.ts'
import { ExitCode } from '../exit-codes.ts'
import type { Call } from '../io.ts'
import { printJson } from '../output/table.ts'
import { parseInteger, parsePairs } from '../usage-error.ts'
import { clientSoftware } from '../version.ts'

const LEVEL_MAX = 32_767

export async function featureSet(call: Call<{ readonly dryRun?: boolean }>): Promise<number> {
  const { io, args, options } = call
  const wanted = parsePairs(args, 'feature').map(({ name, value }) => {
    return { name: name.trim(), level: parseInteger(value.trim(), name, { min: 0, max: LEVEL_MAX }) }
  })
  const validateOnly = options.dryRun ?? false
  const warning = await withController(call, cluster => updateFeatures(cluster, clientSoftware(), wanted, validateOnly))
  if (warning) io.stderr.line(`streambus: warning: ${printable(warning)}`)
  if (options.json) printJson(io.stdout, { set: wanted, dryRun: validateOnly })
  else {
    const levels = wanted.map(({ name, level }) => `${name}=${level}`).join(', ')
    io.stdout.line(`${validateOnly ? 'valid (dry run)' : 'set'}: ${levels}`)
  }
  return ExitCode.ok
}
