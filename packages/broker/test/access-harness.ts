// An authorizer for tests that uses the ACLs in the metadata, with User:ANONYMOUS as a super user.

import { Authorizer } from '@streambus/admin/acl'
import type { MetadataImage } from '../src/metadata/image.ts'
import type { Access } from '../src/security/access.ts'
import { accessBy, type Judgement } from '../src/security/acl/session-access.ts'
import { ANONYMOUS, type Session } from '../src/security/session.ts'

export function accessWith(decided: (judgement: Judgement) => void = () => {}) {
  return ({ acls: rules }: MetadataImage): ((session: Session) => Access) =>
    accessBy(new Authorizer({ rules, superUsers: new Set([ANONYMOUS]), allowsUnruled: false }), { decided })
}
