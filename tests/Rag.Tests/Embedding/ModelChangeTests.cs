using MiniMilvus.Rag.Embedding;

namespace MiniMilvus.Rag.Tests.Embedding;

public sealed class ModelChangeTests
{
    [Fact]
    public void Changes_that_were_written_are_read_and_added_to_the_weights()
    {
        using var file = new MemoryStream();
        // (1 2)ᵀ · (0.5 0 -1) is added to a matrix of two rows and three columns.
        ModelChange[] written = [new("matrix", 2, 1, 3, [1, 2], [0.5f, 0, -1]), ModelChange.OfVector("vector", [0.25f, -0.25f])];
        ModelChange.Write(file, written);
        var changes = ModelChange.Read(new MemoryStream(file.ToArray()));
        Assert.Equal(["matrix", "vector"], changes.Select(c => c.Name));

        float[] matrix = [10, 10, 10, 20, 20, 20];
        changes[0].AddTo(matrix);
        Assert.Equal([10.5f, 10, 9, 21, 20, 18], matrix);

        float[] vector = [1, 1];
        changes[1].AddTo(vector);
        Assert.Equal([1.25f, 0.75f], vector);
    }

    [Fact]
    public void Weights_of_the_sentence_model_have_the_names_of_its_makers()
    {
        var weights = new ModelWeights(SentenceModel.Onnx);
        Assert.Equal(SentenceModel.Width * 4 * SentenceModel.Width, weights.Of("encoder.layer.5.intermediate.dense.weight").Length);
        Assert.Equal(SentenceModel.Width * SentenceModel.Width, weights.Of("encoder.layer.0.attention.self.query.weight").Length);
        weights.Of("embeddings.LayerNorm.bias")[0] = 7;
        Assert.Equal(7, weights.Of("embeddings.LayerNorm.bias")[0]);
    }
}
