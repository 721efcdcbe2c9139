namespace MiniMilvus.Host.Tests;

/// <summary>A page of the manual whose text after a marker is generated. MINIMILVUS_WRITE_DOCS=1 rewrites that text.</summary>
internal static class GeneratedPage
{
    public static void AssertCurrent(string page, string marker, string generated)
    {
        var path = Repository.PathOf(page);
        var expected = File.ReadAllText(path).Split(marker)[0] + marker + generated;
        if (Environment.GetEnvironmentVariable("MINIMILVUS_WRITE_DOCS") == "1")
        {
            File.WriteAllText(path, expected);
        }

        Assert.Equal(expected, File.ReadAllText(path));
    }
}
