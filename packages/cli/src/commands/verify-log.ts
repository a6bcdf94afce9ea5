// `streambus verify-log`: checks log directories, partitions or files without changing them.
import { dirname } from 'node:path'
import { setImmediate } from 'node:timers/promises'
import { lockHolder as holderOfFile, nodeDisk } from '@streambus/base/node'
import {
  readDirectoryContext,
  type VerifyOptions,
  type VerifyReport,
  verifyLogDirectory,
  verifyPartition
} from '@streambus/storage-log/verify'
import { findTarget, type VerifyTarget } from '../dump/find-files.ts'
import { VerifyOutput } from '../dump/verify-output.ts'
import { ExitCode } from '../exit-codes.ts'
import type { Call, Io } from '../io.ts'
import { Progress } from '../output/progress.ts'

export interface VerifyLogOptions {
  /** False with --no-gaps, which reports offset gaps as corruption. */
  readonly gaps?: boolean
  readonly quiet?: boolean
  readonly progress?: boolean
}

/** Stops the check when the reader closes stdout. */
class OutputClosed extends Error {
  override readonly name = 'OutputClosed'
}

export async function verifyLog({ io, args, options }: Call<VerifyLogOptions>): Promise<number> {
  const { json = false, quiet = false } = options
  const targets = args.map(findTarget)
  const output = new VerifyOutput(io.stdout, { json, quiet, onlyPath: null })
  let bytes = 0
  const progress = new Progress({
    clock: io.clock,
    sink: io.stderr,
    isShown: options.progress === true || io.stderr.isTty,
    amount: () => ({ records: output.records, bytes })
  })
  const report: VerifyReport = {
    finding: finding => output.finding(finding),
    file: file => output.file(file),
    async progress(addedBytes) {
      bytes += addedBytes
      await io.stdout.drained()
      if (io.stdout.isBroken) throw new OutputClosed()
      await setImmediate()
    }
  }
  try {
    for (const target of targets) {
      const isLive = warnIfInUse(io, target)
      await verifyTarget(target, { report, output, verify: { noGaps: options.gaps === false, isLive } })
    }
    output.summary()
  } catch (error) {
    if (!(error instanceof OutputClosed)) throw error
  } finally {
    progress.stop()
  }
  if (output.hasCorruption) return ExitCode.damaged
  return output.hasUnreadable ? ExitCode.usage : ExitCode.ok
}

async function verifyTarget(
  { kind, directory, onlyPath }: VerifyTarget,
  { report, output, verify }: { report: VerifyReport; output: VerifyOutput; verify: VerifyOptions }
): Promise<void> {
  output.onlyPath = onlyPath
  const disk = nodeDisk
  if (kind === 'log-directory') {
    if (onlyPath !== null) readDirectoryContext(disk, directory, report)
    else await verifyLogDirectory({ ...verify, disk, directory, report, onPartition: facts => output.partition(facts) })
  } else {
    const silentReport: VerifyReport = { finding: () => {}, file: () => {} }
    const context = readDirectoryContext(disk, dirname(directory), silentReport)
    const facts = await verifyPartition({ ...verify, disk, directory, report, context })
    if (onlyPath === null) output.partition(facts)
  }
}

function warnIfInUse(io: Io, { kind, directory }: VerifyTarget): boolean {
  const logDirectory = kind === 'partition' ? dirname(directory) : directory
  const holder = lockHolder(logDirectory)
  if (holder === null) return false
  const warning = `${logDirectory} is in use by ${holder}`
  io.stderr.line(`streambus: ${warning}: each partition's active segment may change during the check`)
  return true
}

/**
 * Describes the process that holds a log directory's lock; null if there is none or it cannot be determined. Does not
 * take the lock, which would write to the directory.
 */
export function lockHolder(logDirectory: string): string | null {
  try {
    return holderOfFile(`${logDirectory}/.lock`)
  } catch {
    return null
  }
}
