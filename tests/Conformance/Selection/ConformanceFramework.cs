using System.Reflection;
using MiniMilvus.Conformance.S3;
using Xunit.v3;

[assembly: TestFramework(typeof(MiniMilvus.Conformance.Selection.ConformanceFramework))]

namespace MiniMilvus.Conformance.Selection;

/// <summary>Leaves some stores to long runs. A test cannot say so itself, because the classes of all stores inherit it.</summary>
internal sealed class ConformanceFramework : SuiteFramework
{
    private static bool IsWhole => TestBucket.IsForeign || Tools.IsLong;

    protected override bool Includes(IXunitTestCase test) => base.Includes(test) && (IsWhole || !IsLong(test));

    private static bool IsLong(IXunitTestCase test)
    {
        var store = test.TestClass.Class;
        if (store.GetCustomAttribute<CollectionAttribute>()?.Name == TestBucketTests.Name)
        {
            return true; // Ceph takes long to start, and MinIO runs the same suites.
        }

        return store.IsDefined(typeof(DiffersByStoreAttribute), inherit: true)
            && !test.TestMethod.Method.IsDefined(typeof(EachStoreAttribute), inherit: true);
    }
}
