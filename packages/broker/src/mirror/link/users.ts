// Reports the source's SCRAM users that cannot log in to this cluster. A mirror copies no credentials.
import { readUsers, viaAnyBroker } from '@streambus/admin'
import { describeUserScramCredentialsApi } from '@streambus/protocol'
import type { MirrorLink } from '../../rpc/mirror/link-shapes.ts'
import type { MirrorProblem } from '../../rpc/mirror/status-shapes.ts'
import type { MirrorContext } from '../context.ts'
import { repeating, Workers } from '../workers.ts'
import { type CopyResult, copyResult, errorText, isDenied, missingAcl, type Pass } from './copy-result.ts'

const INTERVAL_MS = 15_000

type Users = Awaited<ReturnType<typeof readUsers>>

/** A standby must be ready for every client. Other mirrors often serve only some of the source's users. */
export function isWarning({ isStandby }: MirrorLink, { kind }: MirrorProblem): boolean {
  return kind === 'users-unknown' || (kind === 'user-missing' && !isStandby)
}

export async function checkUsers(pass: Pass): Promise<CopyResult[]> {
  const problems = await readSourceUsers(pass.context, pass.link).then(
    users => missingUsers(pass.context, users),
    unknownUsers
  )
  return problems.map(({ subject, message }) => copyResult('user', subject, 'skipped', message))
}

export function userWorkers(context: MirrorContext): Workers {
  const create = () => {
    let users: Users | null = null
    const run = async (link: MirrorLink): Promise<MirrorProblem[]> => {
      try {
        users = await readSourceUsers(context, link)
      } catch (error) {
        // A forced failover needs the last list, because the source is unreachable by then.
        if (users === null || isDenied(error)) return unknownUsers(error)
      }
      return missingUsers(context, users)
    }
    return repeating(context, [{ intervalMs: INTERVAL_MS, run, failure: unknownUsers }])
  }
  return new Workers(context, create, link => context.isActiveController() && !link.isPromoted)
}

/** Omits the mirror's own user. */
async function readSourceUsers({ source, sourceUser }: MirrorContext, link: MirrorLink): Promise<Users> {
  const sender = viaAnyBroker(source(link))
  // In KRaft mode, Kafka has no SCRAM before 3.5.
  if ((await sender.versionOf(describeUserScramCredentialsApi)) === null) return new Map()
  const users = await readUsers(sender)
  users.delete(sourceUser(link) ?? '')
  return users
}

function missingUsers({ image }: MirrorContext, users: Users): MirrorProblem[] {
  return [...users].flatMap(([subject, mechanisms]) => {
    const missing = mechanisms.filter(mechanism => image.scramUsers.find(subject, mechanism) === undefined)
    const message =
      `the SCRAM user of the source cannot log in to this cluster with ${missing.join(' or ')}, ` +
      'because users are not copied; create it here with `streambus user add`'
    return missing.length === 0 ? [] : { kind: 'user-missing', subject, message }
  })
}

function unknownUsers(error: unknown): MirrorProblem[] {
  const cause = isDenied(error) ? missingAcl('Describe', 'the cluster') : errorText(error)
  const message = `SCRAM users are not copied, and the mirror cannot check which are missing here: ${cause}`
  return [{ kind: 'users-unknown', subject: '', message }]
}
