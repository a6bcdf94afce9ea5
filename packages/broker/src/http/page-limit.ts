// Reads the `?limit=` parameter of admin requests that return lists.
import { type AdminResponse, failure } from './route.ts'

/** The maximum and default page size. */
export const PAGE_LIMIT_MAX = 1_000

/** Parses `?limit=`. Returns an error response unless it is between 1 and PAGE_LIMIT_MAX. */
export function pageLimit(query: URLSearchParams): number | AdminResponse {
  const text = query.get('limit')
  if (text === null) return PAGE_LIMIT_MAX
  const limit = /^\d{1,4}$/.test(text) ? Number(text) : 0
  if (limit >= 1 && limit <= PAGE_LIMIT_MAX) return limit
  return failure(400, 'invalid_limit', `limit must be a whole number from 1 to ${PAGE_LIMIT_MAX}`)
}
