using MiniMilvus.Core.Texts;

namespace MiniMilvus.Analysis.Tests;

public sealed class AllocationTests
{
    [Theory]
    [InlineData(AnalyzerVersions.First, "{'type':'english'}", "Running dogs ", 1)]
    [InlineData(AnalyzerVersions.Second, "{'type':'english'}", "Running dogs ", 1)]
    [InlineData(AnalyzerVersions.Current, "{'type':'english'}", "Running dogs ", 1)]
    [InlineData(AnalyzerVersions.Current, "{'filter':['asciifolding',{'type':'stemmer','language':'russian'}]}", "Красивые книги ", 6)]
    [InlineData(AnalyzerVersions.Current, "{'type':'chinese'}", "北京大学的数据库", 24)]
    public void Repeated_words_allocate_only_buffers_for_the_text(int version, string parameters, string words, int bytesPerCharacterMax)
    {
        var analyzer = FieldAnalyzers.DefaultOf(Fields.Text(parameters, version: version));
        var text = string.Concat(Enumerable.Repeat(words, 1000));
        var tokens = analyzer.Analyze(text).Count();

        var before = GC.GetAllocatedBytesForCurrentThread();
        var tokensAgain = analyzer.Analyze(text).Count();
        var allocated = GC.GetAllocatedBytesForCurrentThread() - before;

        Assert.Equal(tokens, tokensAgain);
        Assert.InRange(allocated, 0, bytesPerCharacterMax * text.Length);
    }
}
