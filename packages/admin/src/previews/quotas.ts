// Plans the replacement of an entity's client quotas.
import { type ChangeOf, ChangeRejected, type Plan } from '../changes/changes.ts'
import { alterQuotas, entityParts } from '../requests/quotas.ts'
import { requireConfigAccess, requireSuccess, type TaskContext } from './context.ts'

export async function planQuotas(context: TaskContext, request: ChangeOf<'set-quotas'>): Promise<Plan> {
  requireConfigAccess(context)
  const { user, clientId } = request.entity
  const currentQuotas = [...context.image.quotas.all()].find(
    ({ entity }) => entity.user === user && entity.clientId === clientId
  )
  const oldLimits = new Map<string, number>(currentQuotas?.values)
  const newLimits = new Map(request.limits)
  const changedKeys = [...new Set([...oldLimits.keys(), ...newLimits.keys()])].filter(
    key => oldLimits.get(key) !== newLimits.get(key)
  )
  if (changedKeys.length === 0) throw new ChangeRejected('Nothing would change: the entity already has these quotas.')
  const ops = changedKeys.map(key => ({ key, value: newLimits.get(key) ?? 0, remove: !newLimits.has(key) }))
  const entry = { entity: entityParts(user, clientId), ops }
  if (context.isPreview) requireSuccess(await alterQuotas(context.sender, [entry], true))
  const warnings: string[] = []
  const limitOf = (limits: ReadonlyMap<string, number>, key: string): number =>
    limits.get(key) ?? Number.POSITIVE_INFINITY
  if (changedKeys.some(key => limitOf(newLimits, key) < limitOf(oldLimits, key))) {
    warnings.push('Clients that exceed the new quotas are throttled immediately.')
  }
  if (user === null || clientId === null)
    warnings.push('A default quota applies to every client without a more specific one.')
  if (user?.startsWith('User:')) warnings.push('Quotas use the user name without the prefix "User:".')
  return {
    change: { ...request, removed: changedKeys.filter(key => !newLimits.has(key)) },
    differences: changedKeys.map(name => ({
      name,
      before: oldLimits.get(name)?.toString() ?? null,
      after: newLimits.get(name)?.toString() ?? null
    })),
    warnings,
    async apply() {
      requireSuccess(await alterQuotas(context.sender, [entry], false))
      return newLimits.size === 0 ? 'Removed the quotas.' : 'Updated the quotas.'
    }
  }
}
