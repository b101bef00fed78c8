/** The search box of the first page finds any function. */

import { expect } from './fixtures';
import { address, DAY, every, HOUR, MINUTE, send, T0, test, times } from './scenes';

// A time of its own, because the page lists all services.
const AT = T0 - 20 * DAY - 5 * HOUR;

test('a function is found by any name, beside matching services, and without CPU time', async ({ page, server }) => {
  const minute = (name: string, stacks: string) => every(MINUTE, AT, MINUTE, name, stacks);
  await send(
    server,
    minute('solver.cpu', 'main;Matrix::operator= 600\nmain;app::run::{{closure}} 300\nmain;Map<Item=u8>::next 60'),
    minute('poller.wall', 'main;awaitAnswer 6000'),
    times(11, (i) => minute(`cart-${i}.cpu`, 'main;loadCart 60')),
  );
  await page.goto(address('', AT, MINUTE));
  const found = page.getByRole('region', { name: 'Functions' }).locator('tbody .function-name');
  for (const [text, name] of [
    ['Matrix::operator=', 'Matrix::operator='],
    ['{{closure}}', 'app::run::{{closure}}'],
    ['Item=u8', 'Map<Item=u8>::next'],
    ['cart', 'loadCart'],
  ] as const) {
    await page.getByLabel('Search services').fill(text);
    await expect(found).toHaveText([name]);
    await expect(page.getByText('Press Enter to open this query')).toHaveCount(text === 'Item=u8' ? 1 : 0);
  }
  await expect(page.locator('.service')).toHaveCount(11);

  await page.getByLabel('Search services').fill('awaitans');
  await page.getByRole('link', { name: 'awaitAnswer' }).click();
  await expect(page.locator('.fleet tbody tr')).toHaveText([/^poller/]);
  await expect(page.locator('.fleet h2')).toHaveText(/ in awaitAnswer$/);
});
