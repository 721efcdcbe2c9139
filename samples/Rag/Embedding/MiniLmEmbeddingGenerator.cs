using System.Numerics.Tensors;
using Microsoft.Extensions.AI;
using Microsoft.ML.Tokenizers;
using MiniMilvus.Rag.Language;
using MiniMilvus.Rag.Reading;

namespace MiniMilvus.Rag.Embedding;

/// <summary>
/// The sentence model all-MiniLM-L6-v2. Vectors have length 1, and come in the order of the texts.
/// It knows English; German reaches it through a glossary.
/// </summary>
internal sealed class MiniLmEmbeddingGenerator : IEmbeddingGenerator<string, Embedding<float>>
{
    public const string ModelName = "all-MiniLM-L6-v2";
    public const int Dimension = SentenceModel.Width;

    /// <summary>Word pieces that the model was made for; what comes after them is left out.</summary>
    public const int TokensMax = 256;

    private readonly EmbeddingGeneratorMetadata _metadata =
        new("MiniMilvus.Rag", defaultModelId: ModelName, defaultModelDimensions: Dimension);

    private readonly ModelSession _session;
    private readonly BertTokenizer _tokenizer;
    private readonly int _cores;

    public MiniLmEmbeddingGenerator(int cores, bool isQuantized)
    {
        _cores = cores;
        _tokenizer = SentenceModel.Tokenizer();
        _session = ModelSession.Load(() => new ModelSession(new ModelWeights(SentenceModel.Onnx), isQuantized, cores));
    }

    public Task<GeneratedEmbeddings<Embedding<float>>> GenerateAsync(
        IEnumerable<string> values, EmbeddingGenerationOptions? options = null, CancellationToken cancellationToken = default)
    {
        var english = values.AsParallel().AsOrdered().WithDegreeOfParallelism(_cores)
            .Select(v => Letters.Fold(GermanGlossary.ToEnglish(v))).ToArray();
        return Task.FromResult(new GeneratedEmbeddings<Embedding<float>>(
            Embed(english, options as BackgroundOptions, cancellationToken).Select(v => new Embedding<float>(v) { ModelId = ModelName })));
    }

    /// <summary>Takes texts as they are: in English, in lower case and without accents.</summary>
    public float[][] EmbedEnglish(IReadOnlyList<string> english) => Embed(english, background: null, CancellationToken.None);

    private float[][] Embed(IReadOnlyList<string> english, BackgroundOptions? background, CancellationToken ct) =>
        _session.Run([.. english.Select(Tokens)], Mean, kinds: null, ct, background);

    public object? GetService(Type serviceType, object? serviceKey = null) =>
        serviceKey is not null ? null
        : serviceType == typeof(EmbeddingGeneratorMetadata) ? _metadata
        : serviceType.IsInstanceOfType(this) ? this
        : null;

    public void Dispose() => _session.Dispose();

    private IReadOnlyList<int> Tokens(string text) => _tokenizer.EncodeToIds(text, TokensMax, out _, out _);

    private static float[] Mean(ReadOnlySpan<float> states)
    {
        var mean = new float[Dimension];
        for (var at = 0; at < states.Length; at += Dimension)
        {
            TensorPrimitives.Add(mean, states.Slice(at, Dimension), mean);
        }
        TensorPrimitives.Divide(mean, TensorPrimitives.Norm<float>(mean), mean);
        return mean;
    }
}
