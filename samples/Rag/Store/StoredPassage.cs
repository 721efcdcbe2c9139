using System.Collections.Immutable;
using MiniMilvus.Rag.Passages;

namespace MiniMilvus.Rag.Store;

/// <summary>A passage as the database returned it.</summary>
/// <param name="Source">Id of its source; empty for a typed sentence.</param>
/// <param name="UnitVectors">One for each of the passage's units, of length 1.</param>
/// <param name="Score">The inner product of the question's vector and the passage's.</param>
internal sealed record StoredPassage(
    string Id, string Source, string Path, Passage Passage, ImmutableArray<float[]> UnitVectors, float Score,
    ReadOnlyMemory<float> Vector = default, string? Terms = null);

/// <summary>A passage to be written.</summary>
/// <param name="Terms">The stored BM25 terms of an unchanged passage. Deriving them costs more than writing the row.</param>
internal sealed record EmbeddedPassage(
    Passage Passage, ReadOnlyMemory<float> Vector, IReadOnlyList<ReadOnlyMemory<float>> UnitVectors, bool IsReused = false,
    string? Terms = null);

/// <summary>A version of a file to be written. Without passages, the file is removed.</summary>
internal sealed record FileVersion(string Path, string Hash, IReadOnlyList<EmbeddedPassage> Passages);

/// <summary>A version of a file in the store.</summary>
internal readonly record struct StoredFile(string Path, string Hash, int Passages);
