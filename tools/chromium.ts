// Finds and launches an installed Chromium for browser tests.
import { accessSync, constants } from 'node:fs'
import path from 'node:path'
import type { Browser, Page } from 'playwright-core'

const NAMES = ['chromium', 'chromium-browser', 'google-chrome']

/** These flags keep Chromium from making any request outside this machine. */
const ARGUMENTS = [
  '--disable-gpu',
  '--disable-quic',
  '--no-first-run',
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-sync',
  '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1'
]

/** The executable from `STREAMBUS_CHROMIUM`, or else from PATH. Null if none is installed. */
export function findChromium(): string | null {
  const configuredPath = process.env['STREAMBUS_CHROMIUM']
  if (configuredPath !== undefined) return configuredPath
  const folders = (process.env['PATH'] ?? '').split(path.delimiter)
  const files = NAMES.flatMap(name => folders.map(folder => path.join(folder, name)))
  return files.find(isExecutable) ?? null
}

export async function openBrowser(executablePath: string): Promise<Browser> {
  const { chromium } = await import('playwright-core')
  return chromium.launch({ executablePath, args: ARGUMENTS })
}

/** The returned array collects uncaught errors and console errors, including Content Security Policy violations. */
export function collectPageErrors(page: Page): string[] {
  const errors: string[] = []
  page.on('pageerror', error => errors.push(String(error)))
  page.on('console', message => void (message.type() === 'error' && errors.push(message.text())))
  return errors
}

function isExecutable(file: string): boolean {
  try {
    accessSync(file, constants.X_OK)
    return true
  } catch {
    return false
  }
}
