import { expect, test } from 'vitest';
import { chooseTenant, hasTenant, type Identity, UNRESTRICTED } from './session';

const reader: Identity = { ...UNRESTRICTED, authEnabled: true, allTenants: false, tenants: ['a', 'b'] };

test('a credential needs each of several tenants', () => {
  expect(['a', 'b|a', 'a|', 'a|c', 'ab', '*', '|', ''].filter((one) => hasTenant(reader, one))).toEqual([
    'a',
    'b|a',
    'a|',
  ]);
});

test('the tenant of the address comes first, then a remembered one of the credential, then its first', () => {
  expect(chooseTenant(reader, 'c', 'b')).toBe('c');
  expect(chooseTenant(reader, null, 'b')).toBe('b');
  expect(chooseTenant(reader, null, 'c')).toBe('a');
  expect(chooseTenant({ ...reader, tenants: [], allTenants: true }, null, '')).toBe('');
  expect(chooseTenant({ ...reader, multitenancy: false }, 'a', 'b')).toBe('');
  expect(chooseTenant(UNRESTRICTED, null, 'c')).toBe('c');
});
