namespace MiniMilvus.Core.Texts;

/// <summary>Receives the tokens of a text from <see cref="TextAnalyzer.Feed"/>.</summary>
internal interface ITokenSink
{
    /// <param name="hash">The token's <see cref="TokenCounts.Hash"/>.</param>
    void Add(string token, uint hash, int position);
}
