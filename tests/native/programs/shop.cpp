// Works until it is killed. Its templates give it enough code for 10,000 sampled addresses.

#include <algorithm>
#include <cstdio>
#include <deque>
#include <map>
#include <memory>
#include <numeric>
#include <random>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

namespace search {
long count_matches(const std::string &text, unsigned round);
}

namespace shop {

template <int Size> struct Order {
    unsigned customer;
    unsigned prices[Size];

    unsigned total() const { return std::accumulate(prices, prices + Size, 0u); }
    bool operator<(const Order &other) const { return total() < other.total(); }
};

struct Department {
    virtual ~Department() = default;
    virtual std::string report(std::minstd_rand &random) = 0;
};

template <int Size> class Warehouse : public Department {
    std::deque<Order<Size>> pending;

    static Order<Size> invent(std::minstd_rand &random) {
        Order<Size> order{unsigned(random() % 50), {}};
        for (unsigned &price : order.prices) price = random() % 1000;
        return order;
    }

  public:
    std::string report(std::minstd_rand &random) override {
        for (int i = random() % 100; i >= 0; i--) pending.push_back(invent(random));
        std::vector<Order<Size>> orders(pending.begin(), pending.end());
        pending.clear();
        std::sort(orders.begin(), orders.end());
        std::stable_sort(orders.begin(), orders.end(), [](auto &a, auto &b) { return a.customer < b.customer; });
        std::unordered_map<unsigned, Order<Size>> latest;
        std::map<Order<Size>, unsigned> customers;
        for (auto &order : orders) latest[order.customer] = order;
        for (auto &[customer, order] : latest) customers[order] = customer;
        std::make_heap(orders.begin(), orders.end());
        return "order-" + std::to_string(orders.front().total()) + "@" + std::to_string(customers.begin()->second);
    }
};

// Much code that compiles quickly.
template <unsigned Rule> [[gnu::noinline]] void reprice(unsigned (&prices)[8]) {
    unsigned &price = prices[prices[Rule % 8] % 8], &other = prices[(price + Rule) % 7];
    other = std::clamp(std::exchange(price, price * 31 + Rule) % 9973, 10 + Rule, 5000 + Rule);
    prices[other % 8] += std::max(price, other) / (other % 5 + 1);
}

template <unsigned First, unsigned... Rules> void reprice_group(unsigned (&prices)[8], std::integer_sequence<unsigned, Rules...>) {
    (reprice<First + Rules>(prices), ...);
}

template <unsigned... Groups> void reprice_all(unsigned (&prices)[8], std::integer_sequence<unsigned, Groups...> groups) {
    (reprice_group<Groups * sizeof...(Groups)>(prices, groups), ...);
}

template <int... Sizes> std::vector<std::shared_ptr<Department>> open() { return {std::make_shared<Warehouse<Sizes>>()...}; }

} // namespace shop

int main() {
    auto departments = shop::open<1, 2, 3, 5, 8, 13>();
    std::minstd_rand random;
    unsigned prices[8] = {};
    std::puts("ready");
    std::fflush(stdout);
    for (unsigned round = 0;; round++) {
        std::string text;
        for (auto &department : departments) text += department->report(random) + ' ';
        for (int i = 0; i < 2; i++) shop::reprice_all(prices, std::make_integer_sequence<unsigned, 32>());
        if (search::count_matches(text, round + prices[0]) < 0) return 1;
    }
}
