// Defines the global options, and runs one command line from its arguments to the exit code.
import { byPlatform } from '@streambus/base/format'
import { Command, CommanderError } from 'commander'
import { collect, type Definition, examples, milliseconds } from './definitions/define.ts'
import { defineStart } from './definitions/start.ts'
import { enforceStrictOptions } from './definitions/strict-options.ts'
import { EXIT_CODE_HELP, ExitCode } from './exit-codes.ts'
import type { Io } from './io.ts'
import { ADMIN_OPTION, BOOTSTRAP_OPTION, brokerOf, CLIENT_OPTIONS } from './options/connection.ts'
import { fitHelp } from './output/wrap.ts'
import { packageVersion } from './version.ts'

const DEFAULT_TIMEOUT_MS = 30_000
const CONNECTION_FLAGS = { bootstrap: '--bootstrap', admin: '--admin', commandConfig: '--command-config', X: '-X' }

/** Runs one command line (without node and script). Never throws; resolves to the exit code. */
export async function runCli(args: readonly string[], io: Io): Promise<number> {
  const run = { exitCode: ExitCode.ok, body: null, isOutputNeeded: true }
  const definition: Definition = { io, program: buildProgram(io), run }
  // A broker starts faster if the other commands are not loaded.
  if (args[0] === 'start') defineStart(definition)
  else (await import('./definitions/all.ts')).defineAll(definition)
  enforceStrictOptions(definition.program, args)
  const exitCode = await runCommand(args, definition)
  if (exitCode !== ExitCode.unreachable) noteConnectionOptions(definition)
  // A short output is still buffered, so its write error appears only on flush.
  await io.stdout.flushed()
  const { failure } = io.stdout
  if (failure === null || !run.isOutputNeeded) return exitCode
  const { OutputError } = await import('./errors.ts')
  const outputExitCode = await report(
    definition,
    new OutputError(`cannot write to standard output: ${failure.message}`)
  )
  return exitCode === ExitCode.ok ? outputExitCode : exitCode
}

async function runCommand(args: readonly string[], definition: Definition): Promise<number> {
  const { program, run } = definition
  try {
    await program.parseAsync([...args], { from: 'user' })
    return run.body === null ? run.exitCode : await run.body()
  } catch (error) {
    if (error instanceof CommanderError) return error.exitCode === 0 ? ExitCode.ok : ExitCode.usage
    return report(definition, error)
  }
}

/** Messages suggest commands without the connection options, so a pasted one would go to the default cluster. */
function noteConnectionOptions({ io: { stdout, stderr }, program }: Definition): void {
  if (!stderr.isTty || program.opts()['json'] || !(stdout.hasSuggestedCommand || stderr.hasSuggestedCommand)) return
  // The values may contain passwords.
  const flags = Object.entries(CONNECTION_FLAGS).flatMap(([name, flag]) =>
    program.getOptionValueSource(name) === 'cli' ? flag : []
  )
  if (flags.length > 0) stderr.line(`Repeat ${flags.join(' and ')} in a suggested command that uses this cluster.`)
}

async function report({ io, program }: Definition, error: unknown): Promise<number> {
  const { reportError } = await import('./errors.ts')
  const { json = false, verbose = false } = program.opts<{ json?: boolean; verbose?: boolean }>()
  return reportError(io, error, { json, verbose })
}

/** Removes values from a usage error, because a misspelled option or an extra argument may contain a password. */
function withoutValues(message: string): string {
  return message
    .replace(/(unknown (?:option|command) '[^=\n]*=).*'/, "$1…'")
    .replace(/(too many arguments.* but got \d+):.*/, '$1.')
}

/** The program with its global options, and without commands. */
export function buildProgram(io: Io): Command {
  const envDefaults = brokerOf(io.env)
  const program = new Command('streambus')
    .description('A Kafka-compatible message broker, and a command-line client for StreamBus and Apache Kafka.')
    .version(packageVersion(), '--version', 'print the version')
    .helpOption('-h, --help', 'print help for a command')
    .option(BOOTSTRAP_OPTION.flags, BOOTSTRAP_OPTION.help, envDefaults.bootstrap)
    .option(ADMIN_OPTION.flags, ADMIN_OPTION.help, envDefaults.admin)
    .option(
      CLIENT_OPTIONS.file.flags,
      CLIENT_OPTIONS.file.help,
      io.env['STREAMBUS_COMMAND_CONFIG']?.trim() || undefined
    )
    .option(CLIENT_OPTIONS.pair.flags, CLIENT_OPTIONS.pair.help, collect)
    .option('--json', 'print JSON instead of text')
    .option('--timeout <ms>', 'request timeout', milliseconds('--timeout'), DEFAULT_TIMEOUT_MS)
    .option('--verbose', 'print retries and stack traces to stderr')
    .configureHelp({ showGlobalOptions: true, sortSubcommands: false })
    .configureOutput({
      writeOut: text => io.stdout.write(fitHelp(text, io.stdout.size.columns)),
      writeErr: text => io.stderr.write(text),
      outputError: (text, write) => write(withoutValues(text).replace(/^error: /, 'streambus: '))
    })
    .exitOverride()
    .showHelpAfterError('(run with --help for usage)')
    .helpCommand(true)
  return program.addHelpText(
    'after',
    `${examples([
      ['streambus start', 'a broker on 127.0.0.1:9092, data in ./data'],
      ['streambus topic create orders --partitions 3', ''],
      [`streambus produce orders ${byPlatform('<', '-f')} orders.txt`, 'every line becomes a record'],
      ['streambus consume orders --follow', ''],
      ['streambus topic list --json | jq', 'JSON output for scripts']
    ])}\n\n${EXIT_CODE_HELP}`
  )
}
