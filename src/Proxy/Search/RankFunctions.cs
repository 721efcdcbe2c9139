using System.Collections.Immutable;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Proxy.Reading;
using NodaTime;
using CollectionSchema = MiniMilvus.Core.Schema.CollectionSchema;

namespace MiniMilvus.Proxy.Search;

/// <summary>What function_score asks for: any number of boosts, and one way to rank what is found.</summary>
internal sealed class RankFunctions
{
    private static readonly RankFunctions s_none = new(null, null, null);

    private RankFunctions(Boosts? boosts, DecayRanker? decay, MergeFunction? merge) => (Boosts, Decay, Merge) = (boosts, decay, merge);

    public Boosts? Boosts { get; }

    public DecayRanker? Decay { get; }

    /// <summary>For hybrid searches alone.</summary>
    public MergeFunction? Merge { get; }

    public bool IsNone => Boosts is null && Decay is null && Merge is null;

    /// <summary>Throws NotSupported for a ranker that is not known, and names it.</summary>
    public static RankFunctions Of(FunctionScore? asked, CollectionRecord collection, DateTimeZone zone)
    {
        if (asked is null)
        {
            return s_none;
        }

        var boosts = ImmutableArray.CreateBuilder<Boost>();
        var (decay, merge) = ((DecayRanker?)null, (MergeFunction?)null);
        foreach (var function in asked.Functions)
        {
            var parameters = RequestParams.Of(function.Params);
            var name = parameters.Text("reranker")?.ToLowerInvariant();
            if (name != "boost" && (decay is not null || merge is not null))
            {
                throw MiniMilvusException.Invalid(ErrorReason.NotSupported,
                    $"function_score: expected one of decay, rrf and weighted, plus any boosts, but also found '{name ?? function.Name}'");
            }

            switch (name)
            {
                case "boost":
                    boosts.Add(Boost.Of(parameters, collection, zone));
                    break;
                case "decay":
                    decay = DecayRanker.Of(function, parameters, collection.Schema);
                    break;
                case "rrf" or "weighted":
                    merge = new MergeFunction(name, parameters);
                    break;
                default:
                    throw MiniMilvusException.Invalid(ErrorReason.NotSupported,
                        $"function_score: the reranker '{name ?? function.Name}' is not supported by this server; "
                        + "expected boost, decay, rrf or weighted");
            }
        }

        return new RankFunctions(
            boosts.Count == 0 ? null : Boosts.Of(boosts.ToImmutable(), RequestParams.Of(asked.Params)), decay, merge);
    }
}

/// <summary>rrf or weighted, with its parameters.</summary>
internal sealed record MergeFunction(string Name, RequestParams Parameters);
