// Runs single tests by title in a copied source tree, and returns which of them passed.
import { spawnSync } from 'node:child_process'
import { readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'

/** A planted bug may cause an endless loop. */
const TIMEOUT_MS_PER_TEST = 900_000

export type TestStatus = 'passed' | 'failed'

interface Report {
  readonly testResults: readonly {
    readonly assertionResults: readonly {
      readonly title: string
      readonly status: string
    }[]
  }[]
}

/**
 * Runs the tests with exactly these titles in `files` of the tree at `root`. Returns their status by title. A test is
 * missing from the result if its file failed to load or it hung.
 */
export function runTests(root: string, files: readonly string[], titles: readonly string[]): Map<string, TestStatus> {
  const output = join(root, 'planted-report.json')
  rmSync(output, { force: true })
  const pattern = `(${titles.map(title => title.replace(/[.*+?^${}()|[\]\\]/g, '\\$&')).join('|')})$`
  const vitest = join(root, 'node_modules', 'vitest', 'vitest.mjs')
  const words = [vitest, 'run', ...files, '-t', pattern, '--reporter=json', `--outputFile=${output}`]
  const env = { ...process.env, ALL_SEEDS: '1' }
  const timeout = TIMEOUT_MS_PER_TEST * titles.length
  spawnSync(process.execPath, words, { cwd: root, env, stdio: 'ignore', timeout, killSignal: 'SIGKILL' })
  return outcomes(output)
}

function outcomes(path: string): Map<string, TestStatus> {
  const found = new Map<string, TestStatus>()
  let report: Report
  try {
    report = JSON.parse(readFileSync(path, 'utf8')) as Report
  } catch {
    return found
  }
  for (const { assertionResults } of report.testResults) {
    for (const { title, status } of assertionResults) {
      if (status === 'passed' || status === 'failed') found.set(title, status)
    }
  }
  return found
}
