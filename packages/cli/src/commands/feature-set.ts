// `streambus feature set`: raises or lowers protocol features of the cluster, either all of them or none.

import { check } from '@streambus/client'
import { updateFeaturesApi } from '@streambus/protocol'
import { withController } from '../controller.ts'
import { ExitCode } from '../exit-codes.ts'
import { describeFeatures } from '../features.ts'
import type { Call } from '../io.ts'
import { printable } from '../output/format.ts'
import { printJson } from '../output/table.ts'
import { parsePairs, parseWhole } from '../usage-error.ts'

const LEVEL_MAX = 32_767
const UPGRADE = 1
const SAFE_DOWNGRADE = 2

/** Chooses upgrade or downgrade for each feature from its current level. */
export async function featureSet(call: Call<{ readonly dryRun?: boolean }>): Promise<number> {
  const { io, args, options } = call
  const wanted = parsePairs(args, 'feature').map(({ name, value }) => {
    return { name: name.trim(), level: parseWhole(value.trim(), name, { min: 0, max: LEVEL_MAX }) }
  })
  const validateOnly = options.dryRun ?? false
  await withController(call, async cluster => {
    const present = new Map((await describeFeatures(cluster)).map(({ name, level }) => [name, level]))
    const featureUpdates = wanted.map(({ name, level }) => {
      const upgradeType = level < (present.get(name) ?? 0) ? SAFE_DOWNGRADE : UPGRADE
      return { feature: name, maxVersionLevel: level, upgradeType }
    })
    const answer = await cluster.retry(async () =>
      (await cluster.controller()).send(updateFeaturesApi, { featureUpdates, validateOnly })
    )
    check('features', answer)
    if (answer.errorMessage) io.stderr.line(`streambus: warning: ${printable(answer.errorMessage)}`)
  })
  if (options.json) printJson(io.stdout, { set: wanted, dryRun: validateOnly })
  else {
    const levels = wanted.map(({ name, level }) => `${name}=${level}`).join(', ')
    io.stdout.line(`${validateOnly ? 'valid (dry run)' : 'set'}: ${levels}`)
  }
  return ExitCode.ok
}
