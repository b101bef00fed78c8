import { expect, test } from 'vitest';
import { patternOf } from './own-stacks';

test('the pattern matches whole names in each tier of a compiler', () => {
  const pattern = new RegExp(patternOf(['Shop.pay', 'JS:pay shop.js:3', 'main.(*cart).pay']));
  const own = ['Shop.pay', 'Shop.pay_[j]', 'JS:*pay shop.js:3', 'main.(*cart).pay'];
  expect([...own, 'Shop.payAll', 'lib/Shop.pay'].filter((name) => pattern.test(name))).toEqual(own);
});
