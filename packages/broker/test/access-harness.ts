// An authorizer for tests that uses the ACLs in the metadata, with User:ANONYMOUS as a super user.

import { Authorizer } from '@streambus/admin/acl'
import type { MetadataImage } from '../src/metadata/image.ts'
import type { Access } from '../src/security/access.ts'
import { type AuthorizationResult, sessionAccessFactory } from '../src/security/acl/session-access.ts'
import { ANONYMOUS, type Session } from '../src/security/session.ts'

export function accessWith(decided: (judgement: AuthorizationResult) => void = () => {}) {
  return ({ acls: rules }: MetadataImage): ((session: Session) => Access) =>
    sessionAccessFactory(new Authorizer({ rules, superUsers: new Set([ANONYMOUS]), allowsUnruled: false }), { decided })
}
