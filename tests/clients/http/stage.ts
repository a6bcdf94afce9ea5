// What every part of the campaign receives, and the tools that a part can need.
import fs from 'node:fs'
import path from 'node:path'
import { SpawnedBroker } from '@streambus/testkit'
import type { Browser } from 'playwright-core'
import { findChromium, openBrowser } from '../../../tools/chromium.ts'
import type { Cleanup } from '../../faults/durability/cleanup.ts'
import { installed, isOnPath, step } from '../../support/installed.ts'

export interface Stage {
  /** For logs and data. It is kept after a failure. */
  readonly directory: string
  /** Runs at the end of the part. */
  readonly cleanup: Cleanup
  readonly seed: number
  /** The rounds of broker faults in the ledger. */
  readonly faults: number
  /** The requests that Schemathesis generates at random for each operation. */
  readonly examples: number
}

/** Debian installs servers in /usr/sbin, which is only on the PATH of root. */
export function findProgram(name: string): string | null {
  const folders = [...(process.env['PATH'] ?? '').split(path.delimiter), '/usr/sbin']
  return folders.map(folder => path.join(folder, name)).find(file => fs.existsSync(file)) ?? null
}

export const IS_INSTALLED = {
  Chromium: async () => findChromium() !== null,
  nginx: async () => findProgram('nginx') !== null,
  python3: () => isOnPath('python3'),
  java: () => isOnPath('java'),
  mvn: () => isOnPath('mvn')
} as const

export type Tool = keyof typeof IS_INSTALLED

/** A broker without logins, which has only these topics. */
export async function startBroker(
  stage: Stage,
  topics: Record<string, { partitions: number }>,
  config: Record<string, string> = {}
): Promise<SpawnedBroker> {
  const broker = await SpawnedBroker.start({
    topics,
    config: { 'http.listener': '127.0.0.1:0', 'auto.create.topics.enable': false, ...config },
    onOutput: logTo(stage, 'broker')
  })
  stage.cleanup.add('broker', () => broker.stop())
  return broker
}

export async function startBrowser({ cleanup }: Stage): Promise<Browser> {
  const browser = await openBrowser(findChromium() as string)
  cleanup.add('Chromium', () => browser.close())
  return browser
}

/** Returns a function that appends to a file in the stage's directory. */
export function logTo({ directory }: Stage, name: string): (text: string) => void {
  return text => fs.appendFileSync(path.join(directory, `${name}.log`), text)
}

/** Installs a package into its own virtual environment, and returns the directory of that environment's programs. */
export async function installFromPypi(name: string, version: string): Promise<string> {
  const home = await installed(`streambus-http/${name}`, [`${name}==${version}`], async (venv, packages) => {
    await step('python3', '-m', 'venv', venv)
    await step(path.join(venv, 'bin/pip'), 'install', '--quiet', ...packages)
  })
  return path.join(home, 'bin')
}

/** Returns the directory that has the packages in its node_modules. */
export function installFromNpm(name: string, packages: readonly string[]): Promise<string> {
  return installed(`streambus-http/${name}`, packages, async home => {
    fs.writeFileSync(path.join(home, 'package.json'), '{ "private": true }')
    await step('npm', 'install', '--prefix', home, '--ignore-scripts', '--no-audit', '--no-fund', ...packages)
  })
}

/** Copies the script next to its packages, so that its imports resolve. */
export async function nodeCommand(file: string, packages: readonly string[]): Promise<readonly string[]> {
  const copy = path.join(await installFromNpm(path.parse(file).name, packages), path.basename(file))
  fs.copyFileSync(file, copy)
  return [process.execPath, copy]
}
