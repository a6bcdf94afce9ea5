// `streambus doctor`: examines running brokers and reports problems with advice.
import { readFile } from 'node:fs/promises'
import { type AdminOption, findAdminPort } from '../admin-port.ts'
import { bootstrapAddresses } from '../cluster.ts'
import { examine, tally } from '../doctor/examine.ts'
import { gather } from '../doctor/gather.ts'
import { printJsonReport, printReport } from '../doctor/report.ts'
import { ExitCode } from '../exit-codes.ts'
import type { Call } from '../io.ts'
import { UsageError } from '../usage-error.ts'

export interface DoctorOptions extends AdminOption {
  readonly config?: string
  readonly interval: number
}

/** Timeout per check, even if --timeout is longer. */
const LIMIT_MS = 5_000

/** Exit code 1 if a check failed; warnings do not affect it. */
export async function doctor(call: Call<DoctorOptions>): Promise<number> {
  const { io, options } = call
  // Read the file before connecting, so that invalid arguments fail fast.
  const file = options.config === undefined ? null : await fileOf(options.config)
  const bootstrap = bootstrapAddresses(options.bootstrap)
  const { address, missing } = await findAdminPort(call)
  const gathered = await gather({
    bootstrap,
    admin: address,
    file,
    clock: io.clock,
    limitMs: Math.min(options.timeout, LIMIT_MS),
    security: options.security ?? null,
    intervalMs: options.interval
  })
  const findings = examine({ ...gathered, adminMissing: missing })
  if (options.json) printJsonReport(io.stdout, findings)
  else printReport(io.stdout, findings)
  return tally(findings).failed > 0 ? ExitCode.failure : ExitCode.ok
}

async function fileOf(path: string): Promise<{ readonly path: string; readonly bytes: Buffer }> {
  try {
    return { path, bytes: await readFile(path) }
  } catch (error) {
    throw new UsageError(`--config: ${path} cannot be read: ${(error as Error).message}`)
  }
}
