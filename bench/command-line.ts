// Command-line handling for all benchmarks: help, usage errors, and a line that describes the machine.
import { type Machine, machineLine, readMachine } from './machine.ts'

export function count(flag: string, text: string, least = 1): number {
  const value = Number(text)
  if (!Number.isInteger(value) || value < least)
    throw new Error(`--${flag} ${text}: give a whole number of at least ${least}`)
  return value
}

/** Prints the help if `readOptions` returns null. If it throws, reports a usage error with exit code 2. */
export async function runBench<T>(
  help: string,
  readOptions: () => T | null,
  measure: (options: T, machine: Machine) => Promise<void>
): Promise<void> {
  let options: T | null
  try {
    options = readOptions()
  } catch (error) {
    console.error(`bench: ${(error as Error).message}\n--help lists the options`)
    process.exitCode = 2
    return
  }
  if (options === null) return console.log(help)
  const machine = readMachine()
  console.log(machineLine(machine))
  await measure(options, machine)
}
