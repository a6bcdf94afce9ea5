// Runs campaigns one after another, and shares a time budget among them.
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
  /** The results of the run that is resumed, by name. */
  readonly earlier: Readonly<Record<string, Result>>
}

/** A few seconds of each campaign that can run with Node alone. */
export function smokeCampaigns(campaigns: readonly Campaign[]): Campaign[] {
  return campaigns
    .filter(({ smoke, needs }) => smoke !== undefined || needs === undefined)
    .map(({ name, smoke, args = '', size }) => ({
      name,
      args: smoke ?? args.replace('SIZE', `${size?.[0]}`),
      seconds: 0,
      optional: /./
    }))
}

/** Reports a result for each campaign that has not passed earlier. */
export async function runCampaigns({ campaigns, seed, budgetSeconds, earlier }: Schedule, host: Host): Promise<void> {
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
  for (const [at, campaign] of pending.entries()) {
    const leftSeconds = endSeconds - host.nowSeconds()
    const extraSeconds = campaign.size === undefined ? 0 : spareSeconds(pending.slice(at), leftSeconds)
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
  }
}

/** The extra time per campaign that has a `size`. A third of the time is reserved, because estimates are rough. */
function spareSeconds(campaigns: readonly Campaign[], leftSeconds: number): number {
  const shortest = campaigns.reduce((sum, { seconds }) => sum + seconds, 0)
  return Math.max(0, leftSeconds / 1.5 - shortest) / campaigns.filter(({ size }) => size !== undefined).length
}

function argsOf(
  { name, args = '', size: [min, perMinute] = [0, 0] }: Campaign,
  { seed, extraSeconds }: { readonly seed: number; readonly extraSeconds: number },
  env: NodeJS.ProcessEnv
): string[] {
  const size = min + Math.floor((perMinute * extraSeconds) / 60)
  const line = `${name} ${args}`.replace(/\bSEED\b/, `${seed}`).replace(/\bSIZE\b/, `${size}`)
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
