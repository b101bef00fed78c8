// Renders the pages of the shop.

function renderPage(rows) {
  let size = 0;
  for (let i = 0; i < rows; i++) size += i % 7;
  return size;
}

module.exports = { renderPage };
