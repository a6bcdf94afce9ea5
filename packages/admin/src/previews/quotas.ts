// Plans the replacement of an entity's client quotas.
import { type ChangeOf, ChangeRejected, type Plan } from '../changes/changes.ts'
import { alterQuotas, entityParts } from '../requests/quotas.ts'
import { requireConfigAccess, requireSuccess, type TaskContext } from './context.ts'

export async function planQuotas(context: TaskContext, requested: ChangeOf<'set-quotas'>): Promise<Plan> {
  requireConfigAccess(context)
  const { user, clientId } = requested.entity
  const current = [...context.image.quotas.all()].find(
    ({ entity }) => entity.user === user && entity.clientId === clientId
  )
  const before = new Map<string, number>(current?.values)
  const after = new Map(requested.limits)
  const changed = [...new Set([...before.keys(), ...after.keys()])].filter(key => before.get(key) !== after.get(key))
  if (changed.length === 0) throw new ChangeRejected('Nothing would change: the entity already has these quotas.')
  const ops = changed.map(key => ({ key, value: after.get(key) ?? 0, remove: !after.has(key) }))
  const entry = { entity: entityParts(user, clientId), ops }
  if (context.isPreview) requireSuccess(await alterQuotas(context.sender, [entry], true))
  const warnings: string[] = []
  const limitOf = (limits: ReadonlyMap<string, number>, key: string): number =>
    limits.get(key) ?? Number.POSITIVE_INFINITY
  if (changed.some(key => limitOf(after, key) < limitOf(before, key))) {
    warnings.push('Clients that exceed the new quotas are throttled immediately.')
  }
  if (user === null || clientId === null)
    warnings.push('A default quota applies to every client without a more specific one.')
  if (user?.startsWith('User:')) warnings.push('Quotas use the user name without the prefix "User:".')
  return {
    change: { ...requested, removed: changed.filter(key => !after.has(key)) },
    differences: changed.map(name => ({
      name,
      before: before.get(name)?.toString() ?? null,
      after: after.get(name)?.toString() ?? null
    })),
    warnings,
    async apply() {
      requireSuccess(await alterQuotas(context.sender, [entry], false))
      return after.size === 0 ? 'Removed the quotas.' : 'Updated the quotas.'
    }
  }
}
