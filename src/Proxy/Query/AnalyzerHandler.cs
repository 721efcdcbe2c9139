using System.Collections.Immutable;
using System.Text;
using MiniMilvus.Analysis;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Texts;
using MiniMilvus.Proxy.Ddl;
using MiniMilvus.Proxy.Errors;
using MiniMilvus.Proxy.Reading;

namespace MiniMilvus.Proxy.Query;

/// <summary>RunAnalyzer: returns the tokens of texts, using a field's analyzer or one that the request describes.</summary>
internal sealed class AnalyzerHandler(Catalog catalog, MessageRoom room)
{
    private const int TokensMax = 1 << 20;

    /// <summary>What a token takes in the response, although it may be a single byte of the request.</summary>
    private const int TokenBytes = 128;

    public async ValueTask<RunAnalyzerResponse> RunAsync(string database, RunAnalyzerRequest request, CancellationToken ct)
    {
        var analyzers = FieldAnalyzers.Of(await FieldAsync(database, request, ct));
        var names = request.AnalyzerNames;
        if (analyzers.ByField is not null && names.Count != 1 && names.Count != request.Placeholder.Count)
        {
            throw MiniMilvusException.Invalid($"analyzer_names: field '{request.FieldName}' has multi_analyzer_params: "
                + $"expected one name, or one for each of the {request.Placeholder.Count} input strings, found {names.Count}");
        }

        var answer = new RunAnalyzerResponse { Status = StatusMapper.Success() };
        var memory = new ScratchMemory(room.Current);
        var tokens = 0;
        foreach (var (i, text) in request.Placeholder.Index())
        {
            var analyzer = analyzers.Named(names.ElementAtOrDefault(names.Count == 1 ? 0 : i));
            answer.Results.Add(Run(analyzer, QueryText.Admit(text.ToStringUtf8(), ct), request, memory, ct));
            tokens += Math.Max(1, answer.Results[i].Tokens.Count);
            if (tokens > TokensMax)
            {
                throw MiniMilvusException.Invalid(
                    ErrorReason.MessageTooLarge, $"run_analyzer: the texts have more than {TokensMax} tokens; send them in batches");
            }
        }

        return answer;
    }

    private async ValueTask<FieldSchema> FieldAsync(string database, RunAnalyzerRequest request, CancellationToken ct)
    {
        if (request.CollectionName.Length == 0)
        {
            return new FieldSchema
            {
                Id = default,
                Name = "run_analyzer",
                Type = DataType.VarChar,
                AnalyzerVersion = AnalyzerVersions.Current,
                TypeParams = ImmutableSortedDictionary<string, string>.Empty.Add("analyzer_params", request.AnalyzerParams),
            };
        }

        var collection = await catalog.FreshCollectionAsync(database, request.CollectionName, ct);
        return collection.Schema.Find(request.FieldName) is { WireType: DataType.VarChar } field
            ? field
            : throw MiniMilvusException.Invalid(ErrorReason.FieldNotFound,
                $"run_analyzer: expected a VarChar field of collection '{collection.Name}', found '{request.FieldName}'");
    }

    private static AnalyzerResult Run(
        TextAnalyzer analyzer, string text, RunAnalyzerRequest request, ScratchMemory memory, CancellationToken ct)
    {
        var (result, at, bytes) = (new AnalyzerResult(), 0, 0);
        foreach (var (word, position, start, length, positionLength) in analyzer.Analyze(text))
        {
            ct.ThrowIfCancellationRequested();
            memory.Add(TokenBytes);
            var token = new AnalyzerToken { Token = word };
            if (request.WithDetail)
            {
                // Offsets count bytes, as in Milvus. With overlapping tokens they can move backwards.
                bytes += Math.Sign(start - at) * Encoding.UTF8.GetByteCount(text.AsSpan(Math.Min(at, start), Math.Abs(start - at)));
                at = start;
                token.StartOffset = bytes;
                token.EndOffset = bytes + Encoding.UTF8.GetByteCount(text.AsSpan(start, length));
                (token.Position, token.PositionLength) = (position, positionLength);
            }

            token.Hash = request.WithHash ? TokenCounts.Hash(word) : 0;
            result.Tokens.Add(token);
        }

        return result;
    }
}
