using System.ComponentModel;
using System.Runtime.CompilerServices;

namespace MiniMilvus.Index.Postings;

/// <summary>
/// A query term. It adds Factor × w to a row's score, where w is the term's weight in that row. For BM25, <see cref="Saturation"/> is
/// applied to w first.
/// </summary>
public readonly record struct QueryTerm(uint Term, float Factor);

/// <summary>
/// BM25 term frequency saturation: a term frequency tf is replaced by tf / (tf + Constant + PerSum × length). The document length is the
/// sum of the row's term frequencies.
/// </summary>
public readonly record struct Saturation(float Constant, float PerSum);

/// <summary>Receives candidate rows and computes their exact scores.</summary>
public interface ICandidates
{
    /// <summary>The current score threshold for entering the top k, or 0 while there is none.</summary>
    float Least { get; }

    void Offer(int row);
}

/// <summary>Runs <see cref="BlockMaxSearch"/> on uncompressed blocks, each of which it compresses on first use.</summary>
[Obsolete("Use BlockMaxSearch."), EditorBrowsable(EditorBrowsableState.Never)]
public sealed class PostingSearch : IDisposable
{
    private readonly ConditionalWeakTable<PostingBlock, PackedPostings> _packed = [];

    public void Dispose() => _packed.Clear();

    /// <returns>The estimated cost, where decoding one posting costs 1, or null if the caller must scan the rows instead.</returns>
    public long? Run(PostingBlock block, ReadOnlySpan<QueryTerm> query, Saturation? saturation, ICandidates candidates, long most) =>
        BlockMaxSearch.Run(_packed.GetValue(block, PackedPostings.Of), query, saturation, candidates, most);
}
