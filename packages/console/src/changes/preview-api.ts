// The routes below /console/api/admin/: preview a change, apply it unless the preview is stale, and list state.
import { createHash } from 'node:crypto'
import {
  type AdminChange,
  type AdminTasks,
  type Applied,
  type ChangeKind,
  ChangeRejected,
  isObject,
  type Plan,
  type Preview,
  parseChange
} from '@streambus/admin/changes'
import { type ConsoleRequest, type ConsoleResponse, errorResponse, forTrusted, json } from '../http.ts'
import { inputError } from '../route-inputs.ts'

const ROUTE_PREFIX = '/console/api/admin/'
const DIFFERENCES_MAX = 200
/** Changes that require the role `admin`, because they would let the role `operate` escalate its privileges. */
const SECURITY_CHANGES: ReadonlySet<ChangeKind> = new Set<ChangeKind>([
  'create-acls',
  'delete-acl',
  'set-password',
  'delete-user',
  'set-quotas'
])
const STALE_PREVIEW_MESSAGE =
  'The cluster has changed since this preview, so nothing was applied. Preview the change again.'

export interface AdminRequest extends ConsoleRequest {
  /** False if the caller has logged in with a role below `admin`. */
  readonly isAdmin: boolean
}

/** `tasks` is null during startup and shutdown. */
export async function handleAdminRequest(request: AdminRequest, tasks: AdminTasks | null): Promise<ConsoleResponse> {
  if (tasks === null) return errorResponse(ROUTE_PREFIX, 503, 'The broker is starting or shutting down.')
  const rejection = inputError(request)
  if (rejection !== null) return rejection
  const { method, path, query } = request
  const queue = { group: query.get('group') ?? '', topic: query.get('topic') ?? '' }
  try {
    switch (`${method} ${path.slice(ROUTE_PREFIX.length)}`) {
      case 'GET reassignments':
        return json(path, await tasks.reassignments(query.get('topic')))
      case 'GET deleted-topics':
        return json(path, (await tasks.deletedTopics?.()) ?? null)
      case 'GET mirrors':
        return json(path, (await tasks.mirrors?.()) ?? { mirrors: [], orphans: [] })
      case 'GET schedules':
        return json(path, (await tasks.schedules?.(queue)) ?? null)
      case 'GET jobs': {
        const jobQuery = { ...queue, job: query.get('job') ?? '' }
        return await forTrusted(async () => json(path, (await tasks.jobs?.(jobQuery)) ?? null))(request)
      }
      case 'GET job-list': {
        const selection = { state: query.get('state') ?? '', search: query.get('search') ?? '' }
        const listQuery = { ...queue, ...selection, cursor: query.get('cursor') || null }
        return await forTrusted(async () => json(path, (await tasks.jobList?.(listQuery)) ?? null))(request)
      }
      case 'POST preview':
        return await forTrusted(async () => json(path, await preview(request, tasks)))(request)
      case 'POST apply':
        return await forTrusted(async () => json(path, await apply(request, tasks)))(request)
      default:
        return errorResponse(ROUTE_PREFIX, 404, 'The console has no such route.')
    }
  } catch (error) {
    if (!(error instanceof ChangeRejected)) throw error
    return errorResponse(path, error.status, error.message)
  }
}

async function preview(request: AdminRequest, tasks: AdminTasks): Promise<Preview> {
  const plan = await tasks.plan(changeOf(bodyOf(request), request), true)
  const { apply: _apply, basis: _basis, differences, ...description } = plan
  return {
    ...description,
    differences: differences.slice(0, DIFFERENCES_MAX),
    differenceCount: differences.length,
    fingerprint: fingerprintOf(plan),
    bootstrap: tasks.bootstrap
  }
}

/**
 * Recomputes the change, and applies it only if it still matches the preview. The broker therefore keeps no state
 * between the preview and apply requests.
 */
async function apply(request: AdminRequest, tasks: AdminTasks): Promise<Applied> {
  const body = bodyOf(request)
  const { fingerprint, password = '' } = body
  if (typeof fingerprint !== 'string') throw new ChangeRejected('Preview the change before applying it.', 400)
  if (typeof password !== 'string') throw new ChangeRejected('The password is not a string.', 400)
  const plan = await tasks.plan(changeOf(body, request), false)
  if (fingerprintOf(plan) !== fingerprint) throw new ChangeRejected(STALE_PREVIEW_MESSAGE, 409)
  return { message: await plan.apply(password) }
}

function bodyOf({ body }: AdminRequest): Readonly<Record<string, unknown>> {
  let value: unknown = null
  try {
    value = JSON.parse(body)
  } catch {
    // Discard the parser's message: it quotes the body, which may contain a password.
  }
  if (!isObject(value)) throw new ChangeRejected('The request body is not a JSON object.', 400)
  return value
}

function changeOf(body: Readonly<Record<string, unknown>>, { isAdmin }: AdminRequest): AdminChange {
  const change = parseChange(body['change'])
  if (typeof change === 'string') throw new ChangeRejected(change, 400)
  if (SECURITY_CHANGES.has(change.kind) && !isAdmin) {
    throw new ChangeRejected('Changing ACLs, users or quotas requires the role admin in admin.users.', 403)
  }
  return change
}

function fingerprintOf({ change, differences, warnings, basis }: Plan): string {
  return createHash('sha256')
    .update(JSON.stringify([change, differences, warnings, basis]))
    .digest('base64url')
}
