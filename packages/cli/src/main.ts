#!/usr/bin/env node
// Runs the command line with the streams and signals of this process, and exits with its code.
import { nodeClock, tuneGcForDownloads } from '@streambus/base/node'
import { onInterrupt } from './interrupts.ts'
import type { Io } from './io.ts'
import { runCli } from './program.ts'
import { Sink, withCompleteWrites } from './sink.ts'

export function processIo(): Io {
  return {
    stdin: process.stdin,
    stdout: new Sink(withCompleteWrites(process.stdout), process.env['TERM']),
    stderr: new Sink(withCompleteWrites(process.stderr), process.env['TERM']),
    env: process.env,
    clock: nodeClock,
    utcOffsetMinutes: atMs => -new Date(atMs).getTimezoneOffset(),
    tuneGcForDownloads,
    onInterrupt: run => onInterrupt(run, { source: process, clock: nodeClock })
  }
}

/** Runs this process's command line and exits. */
export async function main(): Promise<void> {
  const io = processIo()
  const exitCode = await runCli(process.argv.slice(2), io)
  await Promise.all([io.stdout.flushed(), io.stderr.flushed()])
  // Exit explicitly, because an open stdin would keep an interrupted `produce` alive.
  process.exit(exitCode)
}

if (import.meta.main) await main()
