export { Authorizer, type Decision, type RequestOrigin } from './authorizer.ts'
export {
  ANY_ACL_FILTER,
  aclsOf,
  creationOf,
  exactFilterOf,
  isAuthorized,
  matchesResourceName,
  ruleFilter
} from './encoding.ts'
export { lower, principalOf, resourceText, ruleText, verdictText } from './format.ts'
export {
  type AclRule,
  ANY_CODE,
  CLUSTER_NAME,
  OPERATION_CODES,
  type Operation,
  PATTERN_CODES,
  PERMISSION_CODES,
  RESOURCE_CODES,
  type ResourceType,
  ruleKey,
  ruleProblem,
  UNLISTED_HOST,
  WILDCARD,
  wordOf
} from './rule.ts'
export { RuleSet } from './rule-set.ts'
