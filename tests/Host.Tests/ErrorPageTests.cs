using System.Globalization;
using MiniMilvus.Core.Errors;
using MiniMilvus.Proxy.Errors;
using MiniMilvus.Proxy.Rest;

namespace MiniMilvus.Host.Tests;

public sealed class ErrorPageTests
{
    [Fact]
    public void Table_lists_exactly_the_codes_of_the_server()
    {
        var mapped = from kind in Enum.GetValues<ErrorKind>()
                     from reason in Enum.GetValues<ErrorReason>()
                     select StatusMapper.Of(new MiniMilvusException(kind, reason, "error")).Code;
        var rest = typeof(RestException).GetFields().Where(f => f.IsLiteral).Select(f => (int)f.GetRawConstantValue()!);
        var listed = File.ReadLines(Repository.PathOf("docs/errors.md")).Where(line => line.StartsWith('|')).Skip(2)
            .Select(row => int.Parse(row.Split('|')[1], CultureInfo.InvariantCulture));
        Assert.Equal(mapped.Union(rest).Order(), listed);
    }
}
