// Repeats a check that found problems, and reports only the problems found every time.
import { setTimeout as sleep } from 'node:timers/promises'

const ATTEMPTS = 4
const PAUSE_MS = 3_000

/** The retries are needed because a scrape may fail on a busy machine, which briefly leaves no data. */
export async function persistentProblems(
  check: () => Promise<readonly string[]>,
  pauseMs = PAUSE_MS
): Promise<readonly string[]> {
  let problems = await check()
  for (let attempt = 1; attempt < ATTEMPTS && problems.length > 0; attempt++) {
    await sleep(pauseMs)
    const again = new Set(await check())
    problems = problems.filter(problem => again.has(problem))
  }
  return problems
}
