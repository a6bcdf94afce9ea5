// `streambus restore URL`: lists the cuts in an object store, or verifies or restores one of them.
import type { ObjectStore } from '@streambus/tiered-storage'
import { openStore } from '@streambus/tiered-storage/open'
import { ExitCode } from '../../exit-codes.ts'
import type { Call } from '../../io.ts'
import { formatDuration, formatTimestamp } from '../../output/format.ts'
import { printJson, printTable } from '../../output/table.ts'
import { UsageError } from '../../usage-error.ts'
import { restoreCluster } from '../cluster/restore-cluster.ts'
import { verifyCluster } from '../cluster/verify-cluster.ts'
import type { RestoreOptions } from '../restore-options.ts'
import { cutName, isCutName, requireCuts } from './choose-cut.ts'
import { savedCut } from './saved-cut.ts'
import { withStore } from './with-store.ts'

/** Resolves with the exit code. */
export function restoreBucket(call: Call<RestoreOptions>, url: string): Promise<number> {
  const { list, verify, at, nodeId } = call.options
  return withStore(url, async store => {
    if (list === true) return printCuts(call, store)
    const saved = await savedCut({ store, openStore, clock: call.io.clock, at })
    if (verify === true) return verifyCluster(call, saved)
    // The latest cut, and the last one before a time, can change between the restores of two machines.
    if (nodeId !== undefined && !isCutName(at ?? ''))
      throw new UsageError(`--node-id requires a cut's name, the same on every machine: use --at ${saved.cut?.name}`)
    return restoreCluster(call, saved)
  })
}

async function printCuts({ io, options }: Call<RestoreOptions>, store: ObjectStore): Promise<number> {
  const cuts = await requireCuts(store)
  const nowMs = io.clock.wallMs()
  if (options.json) {
    const rows = cuts.map(cut => ({ cut: cutName(cut), createdAt: formatTimestamp(cut.atMs) }))
    printJson(io.stdout, rows)
    return ExitCode.ok
  }
  printTable(
    io.stdout,
    [
      { title: 'CUT', value: cutName },
      { title: 'TIME', value: ({ atMs }) => formatTimestamp(atMs) },
      { title: 'AGE', value: ({ atMs }) => formatDuration(Math.max(nowMs - atMs, 0)), align: 'right' }
    ],
    cuts
  )
  return ExitCode.ok
}
