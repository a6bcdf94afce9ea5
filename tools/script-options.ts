// Parses the command line of a long test or benchmark: `--help` exits with 0, a usage error with 2.
import { type ParseArgsConfig, parseArgs } from 'node:util'

/** Like `parseArgs`, but does not return on `--help`, an unknown option or a missing value. */
export function parseOptions<T extends ParseArgsConfig>(usage: string, config: T): ReturnType<typeof parseArgs<T>> {
  if (process.argv.slice(2).some(word => word === '--help' || word === '-h')) {
    console.log(usage)
    process.exit(0)
  }
  try {
    return parseArgs(config)
  } catch (error) {
    return exitWithUsage(usage, (error as Error).message)
  }
}

export function exitWithUsage(usage: string, problem = `invalid arguments: ${process.argv.slice(2).join(' ')}`): never {
  console.error(`${problem}\n${usage}`)
  process.exit(2)
}

/** For scripts inside packages, where the linter forbids `console`. */
export function printLine(line: string): void {
  process.stdout.write(`${line}\n`)
}
