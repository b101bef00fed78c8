// The shared library of shop.cpp.

#include <iterator>
#include <regex>
#include <string>

namespace search {

namespace {
const char *const patterns[] = {R"(order-(\d{2,4})@([0-4]?\d)\b)", R"(^(?:[[:alpha:]]+|\W)*?(?=\d)[^ ]+)", R"((\w)\1|.@.$)"};
}

long count_matches(const std::string &text, unsigned round) {
    std::regex pattern(patterns[round % 3], round % 2 ? std::regex::icase : std::regex::ECMAScript);
    std::string shorter = std::regex_replace(text.substr(0, 40), pattern, "<$1>");
    return std::distance(std::sregex_iterator(shorter.begin(), shorter.end(), pattern), std::sregex_iterator());
}

} // namespace search
