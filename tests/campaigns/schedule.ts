// Runs campaigns, and shares a time budget and the cores among them.
import type { Campaign } from './campaigns.ts'

/** A campaign has hung if it takes this many times its estimate, plus the time to download its clients. */
const HANG_FACTOR = 4
const DOWNLOAD_SECONDS = 300

export interface Result {
  /** `partial` means that the campaign skipped a required part. */
  readonly status: 'passed' | 'partial' | 'failed' | 'not run'
  readonly seconds: number
  /** Why it failed or did not run. */
  readonly reason?: string
  /** The arguments of `npm run test:long`. */
  readonly words?: readonly string[]
  /** The lines in which the campaign says that it skipped a part. */
  readonly skips?: readonly string[]
}

export interface Exit {
  /** The exit code or the signal; `timeout` if it was stopped at its limit. */
  readonly end: number | string
  readonly output: string
}

export interface Host {
  readonly env: NodeJS.ProcessEnv
  nowSeconds(): number
  /** Whether one alternative of an entry in `Campaign.needs` is available. */
  has(tool: string): boolean
  run(name: string, words: readonly string[], secondsMax: number): Promise<Exit>
  onResult(name: string, result: Result): void
}

export interface Schedule {
  readonly campaigns: readonly Campaign[]
  readonly seed: number
  readonly budgetSeconds: number
  /** How many campaigns run at once, unless they need the machine alone. */
  readonly lanes: number
  /** The results of the run that is resumed, by name. */
  readonly earlier: Readonly<Record<string, Result>>
}

/** A few seconds of each campaign that can run with Node alone. */
export function smokeCampaigns(campaigns: readonly Campaign[]): Campaign[] {
  return campaigns
    .filter(({ smoke, needs }) => smoke !== undefined || needs === undefined)
    .map(({ name, smoke, args = '', size }) => ({
      name,
      args: smoke ?? args.replace('SIZE', `${sizeOf(size)}`),
      seconds: 0,
      optional: /./
    }))
}

/** The campaigns that are not periodic. Their sizes are fixed, so the gate checks the same on every machine. */
export function gateCampaigns(campaigns: readonly Campaign[]): Campaign[] {
  return campaigns
    .filter(({ inputs }) => inputs === undefined)
    .map(({ size, gateSeconds = 20, args = '', seconds, ...rest }) => ({
      ...rest,
      args: args.replace('SIZE', `${sizeOf(size, gateSeconds)}`),
      seconds: size === undefined ? seconds : seconds + gateSeconds
    }))
}

/** Reports a result for each campaign that has not passed earlier. */
export async function runCampaigns(schedule: Schedule, host: Host): Promise<void> {
  const { campaigns, seed, budgetSeconds, lanes, earlier } = schedule
  const endSeconds = host.nowSeconds() + budgetSeconds
  const pending: Campaign[] = []
  const skip = ({ name }: Campaign, reason: string, words = earlier[name]?.words): void => {
    // A skip must not overwrite an earlier failure.
    if (earlier[name]?.status !== 'failed')
      host.onResult(name, { status: 'not run', seconds: 0, reason, ...(words && { words }) })
  }
  for (const campaign of campaigns.filter(({ name }) => earlier[name]?.status !== 'passed')) {
    const missing = (campaign.needs ?? []).filter(need => !need.split('|').some(tool => host.has(tool)))
    if (missing.length === 0) pending.push(campaign)
    else skip(campaign, `needs ${missing.join(', ').replaceAll('|', ' or ')}`)
  }
  const alone = pending.filter(({ isAlone }) => isAlone)
  // The longest go first, so that the lanes end together.
  const sharing = pending.filter(({ isAlone }) => !isAlone).sort((a, b) => b.seconds - a.seconds)
  const runLane = async (queue: Campaign[]): Promise<void> => {
    const campaign = queue.shift()
    if (campaign === undefined) return
    const leftSeconds = endSeconds - host.nowSeconds()
    const extraSeconds = campaign.size === undefined ? 0 : spareSeconds([campaign, ...sharing, ...alone], leftSeconds)
    // A resumed campaign keeps its size, because a shorter run might not reach the seed that failed or hung.
    const last = earlier[campaign.name]
    const hangSeconds = DOWNLOAD_SECONDS + HANG_FACTOR * Math.max(campaign.seconds + extraSeconds, last?.seconds ?? 0)
    const prepare = async (): Promise<readonly string[]> => {
      const words = last?.words ?? [
        ...argsOf(campaign, { seed, extraSeconds }, host.env),
        ...((await campaign.install?.()) ?? [])
      ]
      // A provisional result, which is replaced when the run finishes.
      skip(campaign, 'stopped before its end', words)
      return words
    }
    if (campaign.seconds >= leftSeconds) skip(campaign, 'out of time')
    else await attempt(campaign, { prepare, hangSeconds, endSeconds }, host)
    return runLane(queue)
  }
  await Promise.all(Array.from({ length: lanes }, () => runLane(sharing)))
  await runLane(alone)
}

/** The extra time per campaign that has a `size`. A third of the time is reserved, because estimates are rough. */
function spareSeconds(campaigns: readonly Campaign[], leftSeconds: number): number {
  const shortest = campaigns.reduce((sum, { seconds }) => sum + seconds, 0)
  return Math.max(0, leftSeconds / 1.5 - shortest) / campaigns.filter(({ size }) => size !== undefined).length
}

function sizeOf([min, perMinute]: Campaign['size'] = [0, 0], extraSeconds = 0): number {
  return min + Math.floor((perMinute * extraSeconds) / 60)
}

function argsOf(
  { name, args = '', size }: Campaign,
  { seed, extraSeconds }: { readonly seed: number; readonly extraSeconds: number },
  env: NodeJS.ProcessEnv
): string[] {
  const line = `${name} ${args}`.replace(/\bSEED\b/, `${seed}`).replace(/\bSIZE\b/, `${sizeOf(size, extraSeconds)}`)
  return line
    .trim()
    .split(' ')
    .map(word => (word.startsWith('$') ? (env[word.slice(1)] ?? '') : word))
}

interface Attempt {
  readonly prepare: () => Promise<readonly string[]>
  readonly hangSeconds: number
  readonly endSeconds: number
}

/** Reports no result if the budget ends first. */
async function attempt(
  { name, optional }: Campaign,
  { prepare, hangSeconds, endSeconds }: Attempt,
  host: Host
): Promise<void> {
  const report = (result: Result): void => host.onResult(name, result)
  const startSeconds = host.nowSeconds()
  const words = await prepare().catch((error: Error) => error)
  if (words instanceof Error) return report({ status: 'failed', seconds: 0, reason: `installation: ${words.message}` })
  const secondsMax = Math.min(hangSeconds, endSeconds - host.nowSeconds())
  const { end, output } = await host.run(name, words, secondsMax)
  if (end === 'timeout' && secondsMax < hangSeconds) return
  const skips = [...new Set(output.split('\n').filter(line => /\bSKIP(PED)?\b/.test(line)))]
  const ran = { seconds: host.nowSeconds() - startSeconds, words, skips }
  if (end === 0) report({ status: skips.every(line => optional?.test(line)) ? 'passed' : 'partial', ...ran })
  else report({ status: 'failed', reason: typeof end === 'number' ? `exit code ${end}` : end, ...ran })
}
