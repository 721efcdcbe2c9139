using System.Numerics.Tensors;
using Microsoft.ML.OnnxRuntime;
using MiniMilvus.Rag.Embedding;

namespace MiniMilvus.Rag.Tests.Embedding;

/// <summary>The graph that the sample writes, beside the one in the model's package, whose vectors older stores hold.</summary>
public sealed class ModelSessionTests
{
    private const int SecondPart = 5;

    private static readonly string[] Texts =
    [
        "price", "dogs are welcome.", "cats are welcome.", "e-4711: 0x80 | 12,50 eur ### ---",
        "the restaurant at the lower end of the valley closes every year from the first of november until easter sunday.",
        string.Join(' ', Enumerable.Range(1, 30).Select(i => $"row {i} weighs {i * 7} kilograms;")),
    ];

    [Theory]
    [InlineData(false, 0.99999)]
    [InlineData(true, 0.985)]
    public void Vectors_are_those_of_the_model_as_it_was_published(bool isQuantized, double cosineMin)
    {
        var (model, texts) = (SentenceModel.Onnx.Read<byte>(0, SentenceModel.Onnx.Length), Pieces());
        ModelSession.LoadRuntime();
        using var published = new InferenceSession(model);
        using var session = new ModelSession(new ModelWeights(SentenceModel.Onnx), isQuantized, cores: 2);
        var vectors = session.Run(texts, Sum, t => [.. texts[t].Select((_, i) => i < SecondPart ? 0 : 1)], default);
        var cosines = texts.Zip(vectors, (text, vector) => TensorPrimitives.CosineSimilarity(Run(published, text), vector));
        Assert.All(cosines, cosine => Assert.InRange(cosine, cosineMin, 1.001));
    }

    [Fact]
    public void Quantized_vector_is_the_same_in_any_company()
    {
        var texts = Pieces();
        using var session = new ModelSession(new ModelWeights(SentenceModel.Onnx), isQuantized: true, cores: 2);
        Assert.Equal(texts[1].Count, texts[2].Count);
        Assert.Equal(texts.Select(t => session.Run([t], Sum, null, default)[0]), session.Run(texts, Sum, null, default));
    }

    [Fact]
    public void State_of_the_first_piece_is_the_same_when_the_last_layer_leaves_out_the_others()
    {
        var (weights, texts) = (new ModelWeights(SentenceModel.Onnx), Pieces());
        using var whole = new ModelSession(weights, isQuantized: false, cores: 2);
        using var first = new ModelSession(weights, isQuantized: false, cores: 2, isFirstAlone: true);
        var expected = whole.Run(texts, states => states[..SentenceModel.Width].ToArray(), null, default);
        var found = first.Run(texts, states => states.ToArray(), null, default);
        Assert.All(expected.Zip(found), pair => Assert.InRange(TensorPrimitives.Distance(pair.First, pair.Second), 0, 1e-3));
    }

    private static IReadOnlyList<int>[] Pieces()
    {
        var tokenizer = SentenceModel.Tokenizer();
        return [.. Texts.Select(t => tokenizer.EncodeToIds(t))];
    }

    private static float[] Run(InferenceSession published, IReadOnlyList<int> text)
    {
        using var pieces = Row(i => text[i]);
        using var mask = Row(_ => 1);
        using var parts = Row(i => i < SecondPart ? 0 : 1);
        using var options = new RunOptions();
        using var outputs = published.Run(
            options, ["input_ids", "attention_mask", "token_type_ids"], [pieces, mask, parts], [published.OutputNames[0]]);
        return Sum(outputs[0].GetTensorDataAsSpan<float>());

        OrtValue Row(Func<int, long> value) =>
            OrtValue.CreateTensorValueFromMemory(Enumerable.Range(0, text.Count).Select(value).ToArray(), [1, text.Count]);
    }

    private static float[] Sum(ReadOnlySpan<float> states)
    {
        var sum = new float[SentenceModel.Width];
        for (var at = 0; at < states.Length; at += sum.Length)
        {
            TensorPrimitives.Add(sum, states.Slice(at, sum.Length), sum);
        }
        return sum;
    }
}
