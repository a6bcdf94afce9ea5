// What every part of the campaign receives, and the tools that a part can need.
import fs from 'node:fs'
import path from 'node:path'
import type { Browser } from 'playwright-core'
import { findChromium, openBrowser } from '../../../tools/chromium.ts'
import type { Cleanup } from '../../faults/durability/cleanup.ts'
import { installed, isOnPath, step } from '../../support/installed.ts'
import { findNginx } from './nginx.ts'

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

export const IS_INSTALLED = {
  Chromium: async () => findChromium() !== null,
  nginx: async () => findNginx() !== null,
  python3: () => isOnPath('python3')
} as const

export type Tool = keyof typeof IS_INSTALLED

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
