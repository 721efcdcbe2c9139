// Searches an index of faiss. Debian compiles the library for any x86-64; the distances that it spends its time in are
// compiled here, for this processor, and take the place of the library's when it is linked.
#pragma once
#include <faiss/Index.h>
#include <omp.h>
#include "peer.h"

namespace faiss {
float fvec_L2sqr(const float* x, const float* y, size_t d) {
    float sum = 0;
    for (size_t i = 0; i < d; i++) sum += (x[i] - y[i]) * (x[i] - y[i]);
    return sum;
}
}  // namespace faiss

struct Faiss {
    const Data& data;
    std::vector<float> distances;

    explicit Faiss(const Data& data) : data(data), distances(data.k) { omp_set_num_threads(1); }

    void ask(const faiss::Index& index, int64_t* found) {
        for (size_t q = 0; q < data.queries; q++)
            index.search(1, data.query.data() + q * data.dimension, data.k, distances.data(), found + q * data.k);
    }

    void allow(const std::vector<char>&) { std::exit(2); }
};
