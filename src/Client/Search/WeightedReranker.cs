namespace MiniMilvus.Client;

/// <summary>A hit counts the sum of its scores, each times the weight of its search.</summary>
/// <param name="weights">From 0 to 1, one for each search.</param>
public sealed class WeightedReranker(params float[] weights) : IReranker
{
    /// <summary>One for each search.</summary>
    public IReadOnlyList<float> Weights { get; } = weights;

    string IReranker.Strategy => "weighted";

    string IReranker.Params => $$"""{"weights": {{ClientJson.Serialize(Weights)}}}""";
}
